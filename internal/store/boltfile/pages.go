package boltfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
)

// The format of bbolt's files, version 2, as its package internal/common has
// it (go.etcd.io/bbolt v1.5.0), in the byte order of the machine:
//
//	page     id 8 bytes, flags 2, count 2, overflow 4 (further pages that belong to it), then
//	meta     magic 4, version 4, page size 4, flags 4, root page 8, sequence 8,
//	         free list 8, pages in use 8, transaction 8, FNV-1a of the above 8
//	branch   count elements: offset of the key 4, its length 4, page 8; then keys
//	leaf     count elements: flags 4, offset 4, lengths of key and value 4 each; then keys and values
//
// Offsets count from their element. A leaf element with flag 1 is a bucket:
// its value is a root page 8, a sequence 8, and if the root is 0 a whole leaf
// page of its own.
const (
	pageBytes    = 4096
	headerBytes  = 16
	elementBytes = 16
	metaBytes    = 64
	// A file begins with metaPages meta pages.
	metaPages = 2

	magic         = 0xED0CDAED
	formatVersion = 2

	// firstTransaction is that of a new file, in which there is no bucket.
	firstTransaction = 1

	branchPage = 1
	leafPage   = 2
	metaPage   = 4
	bucketFlag = 1
)

// The offsets of the fields in a page header.
const (
	kindAt     = 8
	elementsAt = 10
	overflowAt = 12
)

// The offsets of the fields in a meta page, after its header.
const (
	versionAt     = 4
	pageSizeAt    = 8
	rootAt        = 16
	freeListAt    = 32
	pagesAt       = 40
	transactionAt = 48
	metaSumAt     = 56
)

var native = binary.NativeEndian

// These errors are allocated once, because rescue tries to parse an entry at every byte of a
// file.
var (
	errTruncated = errors.New("an entry is truncated")
	errFlags     = errors.New("an entry has unknown flags")
	errOutside   = errors.New("an entry lies outside of its page")
)

// meta is the content of a meta page. A file has two, and the one with the higher transaction is
// current.
type meta struct{ root, pages, transaction uint64 }

// parseMeta parses and validates a meta page.
func parseMeta(page []byte) (meta, error) {
	b := page[headerBytes : headerBytes+metaBytes]
	knownFormat := native.Uint32(b) == magic &&
		native.Uint32(b[versionAt:]) == formatVersion &&
		native.Uint32(b[pageSizeAt:]) == pageBytes
	if !knownFormat {
		return meta{}, errors.New("invalid file header")
	}
	if native.Uint64(b[metaSumAt:]) != metaSum(b) {
		return meta{}, errors.New("the file header does not match its checksum")
	}

	return meta{
		root:        native.Uint64(b[rootAt:]),
		pages:       native.Uint64(b[pagesAt:]),
		transaction: native.Uint64(b[transactionAt:]),
	}, nil
}

// metaSum returns the checksum of the fields of a meta page.
func metaSum(fields []byte) uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write(fields[:metaSumAt]) // never fails
	return sum.Sum64()
}

// page is a branch or leaf page, including its overflow pages.
type page struct {
	kind  uint16
	count int
	bytes []byte // from the header on
}

// readPage reads the page with the given ID. pages is the number of pages in use.
func readPage(f *os.File, id, pages uint64) (p page, overflow uint64, err error) {
	var header [headerBytes]byte
	if id < metaPages || id >= pages {
		return page{}, 0, fmt.Errorf("page %d is out of range", id)
	}
	if _, err := f.ReadAt(header[:], int64(id*pageBytes)); err != nil {
		return page{}, 0, fmt.Errorf("page %d: %w", id, err)
	}

	p = page{kind: native.Uint16(header[kindAt:]), count: int(native.Uint16(header[elementsAt:]))}
	overflow = uint64(native.Uint32(header[overflowAt:]))
	storedID := native.Uint64(header[:])
	inTree := p.kind == branchPage || p.kind == leafPage
	if storedID != id || !inTree || overflow >= pages-id {
		return page{}, 0, fmt.Errorf("page %d has an invalid header", id)
	}

	p.bytes = make([]byte, (1+overflow)*pageBytes)
	if _, err := f.ReadAt(p.bytes, int64(id*pageBytes)); err != nil {
		return page{}, 0, fmt.Errorf("page %d: %w", id, err)
	}
	return p, overflow, nil
}

// inlinePage parses the leaf page that is embedded in the value of a small bucket.
func inlinePage(b []byte) (page, error) {
	if len(b) < headerBytes || native.Uint16(b[kindAt:]) != leafPage {
		return page{}, errors.New("an inline bucket is invalid")
	}
	return page{kind: leafPage, count: int(native.Uint16(b[elementsAt:])), bytes: b}, nil
}

// element is one entry of a page.
type element struct {
	key    []byte
	child  uint64 // of a branch
	value  []byte // of a leaf
	bucket bool   // of a leaf
}

// element reads the i-th entry of p.
func (p *page) element(i int) (element, error) {
	at := uint64(headerBytes + i*elementBytes)
	if at+elementBytes > uint64(len(p.bytes)) {
		return element{}, errors.New("a page has more entries than fit in it")
	}
	b := p.bytes[at:]
	if p.kind == branchPage {
		offset := uint64(native.Uint32(b))
		keyLength := uint64(native.Uint32(b[4:]))
		key, err := slice(b, offset, keyLength)
		return element{key: key, child: native.Uint64(b[8:])}, err
	}
	return leafElement(b)
}

// leafElement parses the leaf entry at the start of b.
func leafElement(b []byte) (element, error) {
	if len(b) < elementBytes {
		return element{}, errTruncated
	}
	flags := native.Uint32(b)
	offset := uint64(native.Uint32(b[4:]))
	keyLength := uint64(native.Uint32(b[8:]))
	valueLength := uint64(native.Uint32(b[12:]))
	if flags > bucketFlag {
		return element{}, errFlags
	}

	key, err := slice(b, offset, keyLength)
	if err != nil {
		return element{}, err
	}
	value, err := slice(b, offset+keyLength, valueLength)
	return element{key: key, value: value, bucket: flags == bucketFlag}, err
}

func slice(b []byte, offset, length uint64) ([]byte, error) {
	if offset+length > uint64(len(b)) {
		return nil, errOutside
	}
	return b[offset : offset+length], nil
}
