package limiter

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/internal/timing"
)

// A table recognizes repeated [ForReconcile] calls by one record per sequence and
// partition. The records are replicated and handed over with the partition's counters,
// and do not count toward MaxKeys.
const (
	// batchRetention is how long a record is kept after its last charge, in ns. It is an hour
	// longer than ForReconcile promises, because the sender uses another clock.
	batchRetention = int64(timing.RememberCall)
	// maxSequences bounds the records of one partition. The oldest is dropped first.
	maxSequences = 1 << 10
)

// batchRecord says which calls of a sequence have been charged: all calls of earlier
// batches, and some of the latest one.
type batchRecord struct {
	sequence uint64
	number   uint64 // number of the latest batch
	charged  uint64 // one bit for each call of that batch
	lo       uint64 // Subject.Lo of any key in the partition
	expires  int64  // Instant.Mono
	conserve bool   // the calls have Call.Conserve set
}

// batchKey identifies a record in a shard.
type batchKey struct {
	partition uint
	sequence  uint64
}

// covers reports whether every call in other is also in b.
func (b *batchRecord) covers(other *batchRecord) bool {
	if b.number != other.number {
		return b.number > other.number
	}
	return other.charged&^b.charged == 0
}

// batchStore has a shard's records by partition. All methods but merge accept a nil store.
//
// Invariant: the list of a partition has 1 to maxSequences records, each of another sequence.
type batchStore map[uint][]batchRecord

// find returns the record of which calls in a reconciled batch have been charged, or nil.
func (store batchStore) find(key batchKey) *batchRecord {
	records := store[key.partition]
	for i := range records {
		if records[i].sequence == key.sequence {
			return &records[i]
		}
	}
	return nil
}

// merge marks the calls in record as charged, so that repeats of them are detected. The
// order of merges does not matter.
func (store batchStore) merge(partition uint, record batchRecord) {
	key := batchKey{partition: partition, sequence: record.sequence}
	known := store.find(key)
	records := store[partition]
	switch {
	case known == nil && len(records) < maxSequences:
		store[partition] = append(records, record)
	case known == nil:
		oldest := slices.MinFunc(records, func(a, b batchRecord) int { return cmp.Compare(a.expires, b.expires) })
		records[slices.Index(records, oldest)] = record
	case record.number > known.number:
		// The sender starts a batch only when it is done with the earlier ones.
		*known = record
	case record.number == known.number:
		known.charged |= record.charged
		known.expires = max(known.expires, record.expires)
	}
}

// intersectConserved prepares the merge of p into a partition. A merge keeps only one of two
// counts, so a call that only one side has charged may be lost. A conserved one must then be
// charged again when it is repeated, so its record remains only if both sides have it.
func (store batchStore) intersectConserved(partition uint, p *snapshot) {
	records := store[partition]
	kept := records[:0]
	for _, own := range records {
		i := slices.IndexFunc(p.batches, func(b batchRecord) bool { return b.sequence == own.sequence })
		switch {
		case !own.conserve:
			// merge will keep the calls that either side has charged.
		case i < 0:
			continue // the other side has charged no call of this sequence
		case p.batches[i].number < own.number:
			// A record covers all earlier batches, so the older record is what both sides have.
			own = p.batches[i]
		case p.batches[i].number == own.number:
			own.charged &= p.batches[i].charged
		}
		kept = append(kept, own)
	}
	if len(kept) > 0 {
		store[partition] = kept
	} else {
		delete(store, partition)
	}

	// Otherwise the merge would add the other side's conserved calls back.
	p.batches = slices.DeleteFunc(p.batches, func(b batchRecord) bool { return b.conserve })
}

// pack adds the unexpired batch records that match selects to p.
func (store batchStore) pack(now Instant, match func(lo uint64) bool, p *snapshot) {
	for _, records := range store {
		for _, b := range records {
			if match(b.lo) && b.expires > now.Mono {
				p.batches = append(p.batches, b)
			}
		}
	}
}

// deleteFunc removes the records that drop selects.
func (store batchStore) deleteFunc(drop func(batchRecord) bool) {
	for partition, records := range store {
		kept := slices.DeleteFunc(records, drop)
		if len(kept) > 0 {
			store[partition] = kept
		} else {
			delete(store, partition)
		}
	}
}
