package wal

import (
	"bytes"
	"hash/maphash"
	"time"
)

// merge calls add with the live records of files. It uses about 50 bytes of memory per record in
// the segments at most, and none for those in the base.
func (l *Log) merge(files []file, spread time.Duration, add func(Record) error) error {
	pacer := newPacer(files, spread)
	scan := func(f file, visit func(*entry) error) error {
		_, err := f.scanIn(l.dir, func(e *entry) error {
			if err := pacer.pace(l.ctx, e); err != nil {
				return err
			}
			if len(e.Bucket) == 0 {
				return nil // one of the log's own records, or a damaged one
			}
			return visit(e)
		})
		return err
	}

	// The first pass finds the latest record of each key in the segments.
	keys := keyHasher{seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}}
	latest := make(map[keyID]int64)
	starts := make([]int64, len(files)) // where each segment would begin if all were one file
	var total int64
	for i, f := range files {
		if f.ext == extBase {
			continue
		}
		starts[i] = total
		total += f.size
		err := scan(f, func(e *entry) error {
			if e.intact() {
				latest[keys.idOf(e)] = starts[i] + e.offset
			}
			return nil
		})
		if err != nil {
			return err
		}
	}

	// A record is longer than its header, so no two have the same index here.
	isLatest := make([]bool, total/headerBytes)
	for _, offset := range latest {
		isLatest[offset/headerBytes] = true
	}

	// The second pass keeps those records, and those of the base that no segment replaces.
	for i, f := range files {
		err := scan(f, func(e *entry) error {
			var replaced bool
			if f.ext == extBase {
				_, replaced = latest[keys.idOf(e)]
			} else {
				replaced = !isLatest[(starts[i]+e.offset)/headerBytes]
			}
			isDeletion := e.Value == nil
			if replaced || isDeletion || !e.intact() {
				return nil
			}
			return add(e.Record)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// keyID is a 128-bit hash of a record's bucket and key.
type keyID [2]uint64

// keyHasher computes the keyIDs of one merge.
type keyHasher struct {
	seeds [2]maphash.Seed
	name  []byte
}

func (h *keyHasher) idOf(e *entry) keyID {
	// Records store commonBucket in two forms. The hash is always that of the short one.
	name := e.body[:len(e.body)-len(e.Value)]
	if !bytes.HasPrefix(name, shortName) && bytes.Equal(e.Bucket, commonBucket) {
		h.name = append(h.name[:0], shortName...)
		h.name = appendField(h.name, e.Key)
		name = h.name
	}
	return keyID{maphash.Bytes(h.seeds[0], name), maphash.Bytes(h.seeds[1], name)}
}
