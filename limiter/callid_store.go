package limiter

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

const (
	// idRetention is how long an ID is remembered, in ns.
	idRetention = int64(timing.RepeatWindow)
	// A table's budget is one ID for every keysPerID of MaxKeys, within these bounds. An ID
	// takes about 100 bytes.
	keysPerID = 8
	minIDs    = 1 << 14
	maxIDs    = 1 << 20
	// maxShardIDs bounds one shard, so that a flood on one key cannot make the state of its
	// partition too large to send.
	maxShardIDs = 1 << 15
)

// The flags of an idRecord.
const (
	idRepeated = 1 << iota // a later attempt was admitted without a charge
	idReceipt              // the call had a receipt
	idLease                // the call asked for a concurrency lease
)

// idRecord is what a table remembers of an admitted call with an ID.
type idRecord struct {
	key     cellKey // the subject's Lo, and a hash of its Hi and the ID
	expires int64   // Instant.Mono
	costs   uint32  // see costDigest
	receipt uint32  // the low bits of the receipt's Lo
	delay   uint32  // Result.Delay of the first call, in ms
	flags   uint8
}

// idStore holds the IDs of one shard.
//
// Invariants:
//   - index has the keys of records and no others, and points to the latest record of each.
//   - len(records) <= peak <= maxShardIDs.
type idStore struct {
	// records are in order of arrival. A key can occur again after it has expired.
	records []idRecord
	// index maps each key to the position of its latest record. records[i] has position first+i,
	// so dropping the oldest record changes no other position. Positions may wrap around.
	index map[cellKey]uint32
	first uint32
	peak  int // largest len(records) since index was allocated
}

// find returns the latest record of key, which may have expired, or nil.
func (b *idStore) find(key cellKey) *idRecord {
	if b == nil {
		return nil
	}
	if at, ok := b.index[key]; ok {
		return &b.records[at-b.first]
	}
	return nil
}

// findID returns the record of the call's ID, or nil. It is valid until the next putID.
func (s *shard) findID(now Instant, call *Call) *idRecord {
	if call.ID == (CallID{}) {
		return nil
	}
	if r := s.ids.find(call.idKey()); r != nil && r.expires > now.Mono {
		return r
	}
	return nil
}

// putID appends a record. While the table is over its budget, a shard that has at least its equal
// share of the budget forgets its oldest IDs. So a flood on one key does not affect other shards,
// and the table never holds more than twice its budget.
func (s *shard) putID(r idRecord) *idRecord {
	if s.ids == nil {
		s.ids = &idStore{index: make(map[cellKey]uint32)}
	}
	store := s.ids
	budget := &s.budget.ids

	// Drop up to two records for the one that is added, so that the table returns to its budget.
	for range 2 {
		shardIsFull := len(store.records) >= maxShardIDs
		overBudget := len(store.records) >= s.budget.shardIDs && budget.used.Load() >= budget.limit
		if shardIsFull || overBudget {
			s.dropOldestID()
		}
	}

	store.index[r.key] = store.first + uint32(len(store.records))
	store.records = append(store.records, r)
	store.peak = max(store.peak, len(store.records))
	budget.add(1)
	s.changes.addID(r.key)
	return &store.records[len(store.records)-1]
}

// dropOldestID removes the first record of the store, which must not be empty.
func (s *shard) dropOldestID() {
	store := s.ids

	// If the ID has expired and been used again, the index points to the newer record.
	if key := store.records[0].key; store.index[key] == store.first {
		delete(store.index, key)
	}

	store.records = store.records[1:]
	store.first++
	s.budget.ids.release(1)
}

// sweepIDs drops the expired IDs, and frees the memory of a store that is mostly empty.
func (s *shard) sweepIDs(now Instant) {
	store := s.ids
	if store == nil {
		return
	}

	for len(store.records) > 0 && store.records[0].expires <= now.Mono {
		s.dropOldestID()
	}
	if len(store.records) <= store.peak/4 { // a map does not shrink by itself
		s.rebuildIDs(now)
	}
}

// rebuildIDs moves the unexpired records to a new store, in order of expiry.
func (s *shard) rebuildIDs(now Instant) {
	live := s.liveIDs(now, func(uint64) bool { return true })
	s.setIDs(live)
}

// liveIDs returns a copy of the unexpired ID records whose Subject.Lo satisfies match.
func (s *shard) liveIDs(now Instant, match func(lo uint64) bool) (live []idRecord) {
	if s.ids == nil {
		return nil
	}
	for i := range s.ids.records {
		if r := &s.ids.records[i]; r.expires > now.Mono && match(r.key.lo) {
			live = append(live, *r)
		}
	}
	return live
}

// setIDs replaces the shard's IDs with records, whose keys must be distinct.
func (s *shard) setIDs(records []idRecord) {
	s.budget.ids.add(len(records) - len(s.ids.records))
	s.ids = nil
	if len(records) == 0 {
		return
	}
	slices.SortStableFunc(records, func(a, b idRecord) int { return cmp.Compare(a.expires, b.expires) })
	s.ids = &idStore{records: records, index: make(map[cellKey]uint32, len(records)), peak: len(records)}
	for i := range records {
		s.ids.index[records[i].key] = uint32(i)
	}
}

// discardIDs removes the records that match selects.
func (s *shard) discardIDs(match func(lo uint64) bool) {
	if s.ids == nil {
		return
	}

	anyMatches := slices.ContainsFunc(s.ids.records, func(r idRecord) bool { return match(r.key.lo) })
	if anyMatches {
		kept := s.liveIDs(s.clock, func(lo uint64) bool { return !match(lo) })
		s.setIDs(kept)
	}
}

// mergeIDs adds the ID records of p. An incremental snapshot overwrites existing records.
// Otherwise an existing record is kept, and is marked as repeated if either copy is.
func (s *shard) mergeIDs(now Instant, p *snapshot) {
	for _, r := range p.ids {
		known := s.ids.find(r.key)
		if known == nil || known.expires <= now.Mono {
			if r.expires > now.Mono {
				s.putID(r)
			}
			continue
		}

		if p.incremental {
			*known = r // the owner sends an expired record to make its replica forget the ID
		} else {
			known.flags |= r.flags & idRepeated
		}
		s.changes.addID(r.key)
	}

	// A full state appends old records after newer ones, but records are dropped from the front.
	if !p.incremental && len(p.ids) > 0 && s.ids != nil {
		s.rebuildIDs(now)
	}
}

// id writes an ID record as an extension. Its words hold these fields, from the highest bit down:
//
//	second  costs (32 bits), receipt (32)
//	third   delay (32), remaining life in ms, rounded up (24), flags (8)
func (w *writer) id(r *idRecord) {
	life := max(r.expires-w.now, 0)
	lifeMillis := uint64(life+int64(time.Millisecond)-1) / uint64(time.Millisecond)

	second := uint64(r.costs)<<32 | uint64(r.receipt)
	third := uint64(r.delay)<<32 | lifeMillis<<8 | uint64(r.flags)
	w.extension(r.key, second, third)
}

// id decodes the extension that writer.id wrote.
func (r *reader) id(key cellKey, words [2]uint64) idRecord {
	lifeMillis := int64(uint32(words[1]) >> 8)
	life := min(lifeMillis*int64(time.Millisecond), idRetention)
	return idRecord{
		key:     key,
		expires: r.now + life,
		costs:   uint32(words[0] >> 32),
		receipt: uint32(words[0]),
		delay:   uint32(words[1] >> 32),
		flags:   uint8(words[1]),
	}
}
