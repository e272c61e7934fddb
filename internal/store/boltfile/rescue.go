package boltfile

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"maps"
)

// buckets are the buckets whose records rescue looks for.
var buckets = []string{"overrides", "placement", "identity", "counters", "history", "share"}

// rescue scans all pages, reachable or not, for the records of incomplete buckets, and adds them
// to whole. A record that the tree walk found takes precedence.
//
// It does not trust a page's structure: it tries every offset, and accepts an entry if its
// checksum matches. So a flipped bit costs at most one record. The drawback is that free pages
// hold old values, including those of deleted records; see [isNewer].
func (w *walker) rescue(whole map[string]map[string][]byte) {
	found := make(map[string]map[string][]byte)
	for _, bucket := range buckets {
		if !w.complete[bucket] {
			found[bucket] = make(map[string][]byte)
		}
	}

	for id := uint64(metaPages); len(found) > 0; id++ {
		b := w.rawPage(id)
		if len(b) == 0 {
			break
		}
		for at := range min(len(b), pageBytes) {
			if e, err := leafElement(b[at:]); err == nil && len(e.key) > 0 {
				recoverEntry(found, &e)
			}
		}
	}

	for bucket, records := range found {
		maps.Copy(records, whole[bucket])
		whole[bucket] = records
	}
}

// rawPage returns the bytes of a page, with its overflow pages if its header is valid. The
// result is short at the end of the file.
func (w *walker) rawPage(id uint64) []byte {
	b := make([]byte, pageBytes)
	n, err := w.file.ReadAt(b, int64(id*pageBytes))
	if err != nil && !errors.Is(err, io.EOF) {
		return b // treat it as zeros; the next page may be readable
	}
	if p, _, err := readPage(w.file, id, w.pages); err == nil {
		return p.bytes
	}
	return b[:n]
}

// recoverEntry adds e to the bucket for which its checksum matches, if there is one, unless that
// has a newer value.
func recoverEntry(found map[string]map[string][]byte, e *element) {
	for bucket, records := range found {
		value, ok := unseal(bucket, e.key, e.value)
		if !ok {
			continue
		}
		key := string(e.key)
		if known, there := records[key]; !there || isNewer(bucket, value, known) {
			records[key] = bytes.Clone(value)
		}
		return
	}
}

// isNewer reports whether a is a newer value of a record than b. For a counter that is the later
// window, and in one window the higher count, so that recovery errs toward denial. Values of
// overrides begin with their time, big-endian. For placements, any value will do.
func isNewer(bucket string, a, b []byte) bool {
	// A counter's value is a version byte, the end of its window, and its count.
	const (
		endAt        = 1
		countAt      = 9
		counterBytes = 17
	)
	if bucket != "counters" || len(a) != counterBytes || len(b) != counterBytes {
		return bytes.Compare(a, b) > 0
	}
	compare := func(at int) int {
		inA := int64(binary.LittleEndian.Uint64(a[at:]))
		inB := int64(binary.LittleEndian.Uint64(b[at:]))
		return cmp.Compare(inA, inB)
	}
	return cmp.Or(compare(endAt), compare(countAt)) > 0
}
