package boltfile

import "bytes"

const (
	guardPages = 3
	// GuardBytes is the size of [Guard].
	GuardBytes = guardPages * pageBytes
	// guardNote is on each page of a guard, and identifies it. It must not change.
	guardNote = "\nThis file keeps earlier releases of Murmurate from starting without the data in murmurate.wal.\n"
)

// Guard returns a data file with which releases 0.1 and 0.2 cannot start.
//
// Release 0.1 sets aside any file or directory that it finds damaged, and starts without counts.
// But neither release examines the free list. So the guard is an intact, empty database whose free
// list lies beyond its end. bbolt faults when it opens that, before it writes anything. A page of the
// wrong kind would cause only a panic, during which those releases can exit with status 0.
func Guard() []byte {
	const (
		root     = guardPages - 1
		freeList = 7 // the last page of the 32 KiB that bbolt maps at least
	)
	file := make([]byte, GuardBytes)
	for id := range uint64(guardPages) {
		page := file[id*pageBytes:]
		native.PutUint64(page, id)
		copy(page[headerBytes+metaBytes:], guardNote)
		if id == root {
			native.PutUint16(page[kindAt:], leafPage)
			continue
		}

		native.PutUint16(page[kindAt:], metaPage)
		meta := page[headerBytes:]
		native.PutUint32(meta, magic)
		native.PutUint32(meta[versionAt:], formatVersion)
		native.PutUint32(meta[pageSizeAt:], pageBytes)
		native.PutUint64(meta[rootAt:], root)
		native.PutUint64(meta[freeListAt:], freeList)
		native.PutUint64(meta[pagesAt:], guardPages)
		native.PutUint64(meta[transactionAt:], id)
		native.PutUint64(meta[metaSumAt:], metaSum(meta))
	}
	return file
}

// WasGuard reports whether file is a guard, even a damaged one or one of another byte order.
func WasGuard(file []byte) bool { return bytes.Contains(file, []byte(guardNote)) }
