package boltfile

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
)

// sums is the bucket that holds a checksum of each other bucket.
const sums = "sums"

// Read returns the intact records of a file by bucket, and the first damage found, if any. From
// a damaged file it also recovers records that are no longer reachable from the root.
func Read(f *os.File) (records map[string]map[string][]byte, damage error) {
	if info, err := f.Stat(); err == nil && info.Size() == 0 {
		return nil, errors.New("the file is empty")
	}

	w := walker{
		file:     f,
		seen:     make(map[uint64]bool),
		complete: make(map[string]bool),
		found:    make(map[string]map[string][]byte),
	}
	if newest, ok := w.readMeta(); ok {
		w.pages = newest.pages
		w.checkLength()
		w.walkTree(newest.root, w.readBucket, nil, nil)
		if newest.transaction > firstTransaction && w.found[sums] == nil {
			w.fail(errors.New("all buckets are missing"))
		}
	}

	whole := w.verify()
	if w.problem != nil {
		w.rescue(whole)
	}
	return whole, w.problem
}

// walker reads a file's B+ trees, and continues past damage.
type walker struct {
	file  *os.File
	pages uint64 // in use
	seen  map[uint64]bool
	// found are the sealed records by bucket.
	found map[string]map[string][]byte
	// complete is set for the buckets that have all their records.
	complete map[string]bool
	// problem is the first damage found.
	problem error
}

func (w *walker) fail(err error) {
	if w.problem == nil {
		w.problem = err
	}
}

// readMeta reads both meta pages and returns the current one. Damage to either is reported,
// whereas bbolt would silently fall back to the older one.
func (w *walker) readMeta() (newest meta, ok bool) {
	for i := range int64(metaPages) {
		b := make([]byte, pageBytes)
		if _, err := w.file.ReadAt(b, i*pageBytes); err != nil {
			w.fail(fmt.Errorf("header page %d: %w", i, err))
			continue
		}
		m, err := parseMeta(b)
		if err != nil {
			w.fail(err)
			continue
		}
		if !ok || m.transaction > newest.transaction {
			newest = m
			ok = true
		}
	}
	return newest, ok
}

// checkLength checks that the file is long enough for all its pages, including free ones.
func (w *walker) checkLength() {
	info, err := w.file.Stat()
	switch {
	case err != nil:
		w.fail(err)
	case uint64(info.Size())/pageBytes < w.pages:
		w.fail(fmt.Errorf("the file is truncated: %d bytes cannot hold its %d pages", info.Size(), w.pages))
	}
}

// walkTree visits the leaf entries under page id in order. Their keys must lie in [least,
// below), where nil means no bound.
func (w *walker) walkTree(id uint64, visit func(element), least, below []byte) {
	p, overflow, err := readPage(w.file, id, w.pages)
	if err != nil {
		w.fail(err)
		return
	}

	// A damaged page number could otherwise make the walk loop forever.
	for i := range overflow + 1 {
		if w.seen[id+i] {
			w.fail(fmt.Errorf("page %d is referenced twice", id+i))
			return
		}
		w.seen[id+i] = true
	}

	if p.kind == leafPage {
		w.walkLeaf(&p, visit, least, below)
		return
	}

	if p.count == 0 {
		w.fail(fmt.Errorf("branch page %d is empty", id))
	}
	elements := w.elements(&p, least, below)
	for i, e := range elements {
		next := below
		if i+1 < len(elements) {
			next = elements[i+1].key
		}
		w.walkTree(e.child, visit, e.key, next)
	}
}

func (w *walker) walkLeaf(p *page, visit func(element), least, below []byte) {
	for _, e := range w.elements(p, least, below) {
		visit(e)
	}
}

// elements returns the entries of p that are valid and in order, and reports the others as
// damage.
func (w *walker) elements(p *page, least, below []byte) []element {
	var all []element
	for i := range p.count {
		e, err := p.element(i)
		switch {
		case err != nil:
		case len(e.key) == 0:
			err = errors.New("an entry has no key")
		case bytes.Compare(e.key, least) < 0 || (below != nil && bytes.Compare(e.key, below) >= 0):
			err = errors.New("an entry is out of order")
		case len(all) > 0 && bytes.Equal(e.key, all[len(all)-1].key):
			err = errors.New("an entry is duplicated")
		}
		if err != nil {
			w.fail(err)
			continue
		}
		least = e.key
		all = append(all, e)
	}
	return all
}

// readBucket reads the records of the bucket that e, an entry of the root tree, describes.
func (w *walker) readBucket(e element) {
	if !e.bucket || len(e.value) < headerBytes {
		w.fail(errors.New("a bucket is invalid"))
		return
	}

	records := make(map[string][]byte)
	w.found[string(e.key)] = records
	visit := func(e element) {
		if e.bucket {
			w.fail(errors.New("a record is wrongly marked as a bucket"))
			return
		}
		records[string(e.key)] = e.value
	}

	if root := native.Uint64(e.value); root != 0 {
		w.walkTree(root, visit, nil, nil)
		return
	}
	p, err := inlinePage(e.value[headerBytes:])
	if err != nil {
		w.fail(err)
		return
	}
	w.walkLeaf(&p, visit, nil, nil)
}

// verify returns the records that match their checksums, and checks the sum of each bucket.
func (w *walker) verify() map[string]map[string][]byte {
	totals := w.found[sums]
	delete(w.found, sums)
	whole := make(map[string]map[string][]byte)
	for _, bucket := range slices.Sorted(maps.Keys(w.found)) {
		whole[bucket] = make(map[string][]byte)
		var sum uint64
		for key, sealed := range w.found[bucket] {
			sum ^= sumOf(sealed)
			value, ok := unseal(bucket, []byte(key), sealed)
			if !ok {
				w.fail(fmt.Errorf("a record of %s does not match its checksum", bucket))
				continue
			}
			whole[bucket][key] = value
		}

		sumMatches := sum == sumOf(totals[bucket])
		if !sumMatches {
			w.fail(fmt.Errorf("records of %s are missing", bucket))
		}
		allIntact := len(whole[bucket]) == len(w.found[bucket])
		w.complete[bucket] = totals[bucket] != nil && sumMatches && allIntact
		delete(totals, bucket)
	}
	if len(totals) > 0 {
		w.fail(errors.New("a bucket is missing"))
	}
	return whole
}
