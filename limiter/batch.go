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

// findBatch returns the record of which calls in a reconciled batch have been charged, or nil.
func (s *shard) findBatch(key batchKey) *batchRecord {
	records := s.batches[key.partition]
	for i := range records {
		if records[i].sequence == key.sequence {
			return &records[i]
		}
	}
	return nil
}

// batchRecordOf returns a record that marks call as charged, and whether the shard has charged
// it before. call is a [ForReconcile] call.
func (s *shard) batchRecordOf(now Instant, partition uint, call *Call) (record batchRecord, repeat bool) {
	number := call.Number
	record = batchRecord{
		sequence: number.Sequence,
		number:   number.Batch,
		charged:  1 << number.Place,
		lo:       call.Subject.Lo,
		expires:  now.Mono + batchRetention,
		conserve: call.Conserve,
	}
	known := s.findBatch(batchKey{partition: partition, sequence: record.sequence})
	return record, known != nil && known.covers(&record)
}

// reconcile applies a Confirm, Occupy or Refund whose purpose is [ForReconcile], at most once. A
// repeat is admitted without a charge.
func (s *shard) reconcile(now Instant, partition uint, call *Call, results []Result) (err error) {
	record, repeat := s.batchRecordOf(now, partition, call)
	if repeat {
		s.peek(now, call, results)
		admitAll(results)
		return nil
	}

	switch call.Op {
	case Occupy:
		err = s.occupy(now, call, results)
	case Refund:
		s.refund(now, call, results)
	default:
		err = s.confirm(now, call, results)
	}

	// A failed call has charged nothing, so its next attempt must not count as a repeat.
	if err == nil {
		s.mergeBatch(partition, record)
	}
	return err
}

// mergeBatch marks the calls in record as charged, so that repeats of them are detected. The
// order of merges does not matter.
func (s *shard) mergeBatch(partition uint, record batchRecord) {
	key := batchKey{partition: partition, sequence: record.sequence}
	known := s.findBatch(key)
	records := s.batches[partition]
	switch {
	case known == nil && len(records) < maxSequences:
		if s.batches == nil {
			s.batches = make(map[uint][]batchRecord)
		}
		s.batches[partition] = append(records, record)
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
	s.changes.addBatch(key)
}

// intersectConserved prepares the merge of p into a partition. A merge keeps only one of two
// counts, so a call that only one side has charged may be lost. A conserved one must then be
// charged again when it is repeated, so its record remains only if both sides have it.
func (s *shard) intersectConserved(partition uint, p *snapshot) {
	records := s.batches[partition]
	kept := records[:0]
	for _, own := range records {
		i := slices.IndexFunc(p.batches, func(b batchRecord) bool { return b.sequence == own.sequence })
		switch {
		case !own.conserve:
			// mergeBatch will keep the calls that either side has charged.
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
		s.batches[partition] = kept
	} else {
		delete(s.batches, partition)
	}

	// Otherwise the merge would add the other side's conserved calls back.
	p.batches = slices.DeleteFunc(p.batches, func(b batchRecord) bool { return b.conserve })
}

// packBatches adds the unexpired batch records that match selects to p.
func (s *shard) packBatches(now Instant, match func(lo uint64) bool, p *snapshot) {
	for _, records := range s.batches {
		for _, b := range records {
			if match(b.lo) && b.expires > now.Mono {
				p.batches = append(p.batches, b)
			}
		}
	}
}

// dropBatches removes the records that drop selects.
func (s *shard) dropBatches(drop func(batchRecord) bool) {
	for partition, records := range s.batches {
		kept := slices.DeleteFunc(records, drop)
		if len(kept) > 0 {
			s.batches[partition] = kept
		} else {
			delete(s.batches, partition)
		}
	}
}
