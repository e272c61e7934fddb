package boltfile

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"maps"
)

// buckets are those that a record can be of to which no tree leads.
var buckets = []string{"overrides", "placement", "identity", "counters", "history", "share"}

// rescue adds to whole what the pages hold of those buckets of which records are
// missing, whether a tree leads there or not. Where one did, its word stands.
//
// Nothing in a page is taken for granted: anywhere in it an entry can begin, and
// the checksum of its record says whether one did. So one flipped bit costs one
// record at most. The price is that pages which are free hold older words on
// records, and also on some that were removed since: see [later].
func (w *walker) rescue(whole map[string]map[string][]byte) {
	found := make(map[string]map[string][]byte)
	for _, bucket := range buckets {
		if !w.complete[bucket] {
			found[bucket] = make(map[string][]byte)
		}
	}
	for id := uint64(2); len(found) > 0; id++ {
		b := w.bytesFrom(id)
		if len(b) == 0 {
			break
		}
		for at := range min(len(b), pageBytes) {
			if e, err := leafElement(b[at:]); err == nil && len(e.key) > 0 {
				gather(found, &e)
			}
		}
	}
	for bucket, records := range found {
		maps.Copy(records, whole[bucket])
		whole[bucket] = records
	}
}

// bytesFrom are those of a page, and of the pages that belong to it if its head
// says so. Where the file ends they are fewer.
func (w *walker) bytesFrom(id uint64) []byte {
	b := make([]byte, pageBytes)
	n, err := w.file.ReadAt(b, int64(id*pageBytes))
	if err != nil && !errors.Is(err, io.EOF) {
		return b // as zeros: the next page may be legible
	}
	if p, _, err := readPage(w.file, id, w.pages); err == nil {
		return p.bytes
	}
	return b[:n]
}

// gather puts e into the bucket that its checksum is of, if there is one and
// nothing newer is known.
func gather(found map[string]map[string][]byte, e *element) {
	for bucket, records := range found {
		value, ok := unseal(bucket, e.key, e.value)
		if !ok {
			continue
		}
		key := string(e.key)
		if known, there := records[key]; !there || later(bucket, value, known) {
			records[key] = bytes.Clone(value)
		}
		return
	}
}

// later reports whether a is a newer value of a record than b. For a counter that is the later
// window, and in one window the higher count, so that recovery errs towards denial. Values of
// overrides begin with their time, big-endian. For placements any will do.
func later(bucket string, a, b []byte) bool {
	const endAt, countAt, counterBytes = 1, 9, 17
	if bucket != "counters" || len(a) != counterBytes || len(b) != counterBytes {
		return bytes.Compare(a, b) > 0
	}
	compare := func(at int) int {
		return cmp.Compare(int64(binary.LittleEndian.Uint64(a[at:])), int64(binary.LittleEndian.Uint64(b[at:])))
	}
	return cmp.Or(compare(endAt), compare(countAt)) > 0
}
