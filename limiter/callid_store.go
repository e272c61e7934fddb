package limiter

import (
	"cmp"
	"slices"
	"time"
)

const (
	// idRetention is how long an ID is remembered, in ns.
	idRetention = int64(10 * time.Minute)
	// A table's budget is one ID for every keysPerID of MaxKeys, within these bounds. An ID
	// takes about 100 bytes.
	keysPerID, minIDs, maxIDs = 8, 1 << 14, 1 << 20
	// maxShardIDs bounds one shard, so that a flood on one key cannot make the state of its
	// partition too large to send.
	maxShardIDs = 1 << 15
)

// The flags of an idRecord.
const (
	idRepeated = 1 << iota
	idReceipt
	idLease
)

// idRecord is what a table remembers of an admitted call with an ID.
type idRecord struct {
	key     slotKey // the subject's Lo, and a hash of its Hi and the ID
	expires int64   // Instant.Mono
	costs   uint32  // see costDigest
	receipt uint32  // the low bits of the receipt's Lo
	delay   uint32  // Result.Delay of the first call, in ms
	flags   uint8
}

// idStore holds the IDs of one shard.
type idStore struct {
	// records are in order of arrival. A key can occur again after it has expired.
	records []idRecord
	// index maps each key to the position of its latest record. records[0] has position first.
	index map[slotKey]uint32
	first uint32
	peak  int // largest len(records) since index was allocated
}

// find returns the latest record of key, which may have expired, or nil.
func (b *idStore) find(key slotKey) *idRecord {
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

// putID appends a record. While the table is over its budget, a shard with more than an equal
// part of it forgets its oldest IDs. So a flood on one key leaves other shards alone, and the
// table never holds more than twice its budget.
func (s *shard) putID(r idRecord) *idRecord {
	if s.ids == nil {
		s.ids = &idStore{index: make(map[slotKey]uint32)}
	}
	b := s.ids
	budget := &s.budget.ids
	for range 2 { // one more than is added, to return to the budget
		if n := len(b.records); n >= maxShardIDs || (n >= s.budget.shardIDs && budget.used.Load() >= budget.limit) {
			s.dropOldestID()
		}
	}
	b.index[r.key] = b.first + uint32(len(b.records))
	b.records = append(b.records, r)
	b.peak = max(b.peak, len(b.records))
	budget.add(1)
	s.changes.addID(r.key)
	return &b.records[len(b.records)-1]
}

func (s *shard) dropOldestID() {
	b := s.ids
	if key := b.records[0].key; b.index[key] == b.first {
		delete(b.index, key)
	}
	b.records = b.records[1:]
	b.first = b.first + 1
	s.budget.ids.release(1)
}

// sweepIDs drops the expired IDs, and frees the memory of a store that is mostly empty.
func (s *shard) sweepIDs(now Instant) {
	b := s.ids
	if b == nil {
		return
	}
	for len(b.records) > 0 && b.records[0].expires <= now.Mono {
		s.dropOldestID()
	}
	if len(b.records) <= b.peak/4 {
		s.setIDs(s.liveIDs(now, func(uint64) bool { return true }))
	}
}

// liveIDs returns a copy of the unexpired ID records whose Subject.Lo satisfies match.
func (s *shard) liveIDs(now Instant, match func(lo uint64) bool) (live []idRecord) {
	for i := 0; s.ids != nil && i < len(s.ids.records); i++ {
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
	s.ids = &idStore{records: records, index: make(map[slotKey]uint32, len(records)), peak: len(records)}
	for i := range records {
		s.ids.index[records[i].key] = uint32(i)
	}
}

// discardIDs removes the records that match selects.
func (s *shard) discardIDs(match func(lo uint64) bool) {
	if s.ids != nil && slices.ContainsFunc(s.ids.records, func(r idRecord) bool { return match(r.key.lo) }) {
		s.setIDs(s.liveIDs(s.clock, func(lo uint64) bool { return !match(lo) }))
	}
}

// mergeIDs adds the ID records of p. An incremental snapshot overwrites existing records.
// Otherwise an existing record is kept, and is marked as repeated if either copy is.
func (s *shard) mergeIDs(now Instant, p *snapshot) {
	for _, r := range p.ids {
		switch known := s.ids.find(r.key); {
		case known == nil || known.expires <= now.Mono:
			if r.expires > now.Mono {
				s.putID(r)
			}
			continue
		case p.incremental:
			*known = r
		default:
			known.flags |= r.flags & idRepeated
		}
		s.changes.addID(r.key)
	}
	if !p.incremental && len(p.ids) > 0 && s.ids != nil { // restore the order of age
		s.setIDs(s.liveIDs(now, func(uint64) bool { return true }))
	}
}

// id writes an ID record as an extension.
func (w *writer) id(r *idRecord) {
	rest := uint64(max(r.expires-w.now, 0)+int64(time.Millisecond)-1) / uint64(time.Millisecond)
	w.extension(r.key, uint64(r.costs)<<32|uint64(r.receipt), uint64(r.delay)<<32|rest<<8|uint64(r.flags))
}

// id decodes the extension that writer.id wrote.
func (r *reader) id(key slotKey, words [2]uint64) idRecord {
	rest := min(int64(uint32(words[1])>>8)*int64(time.Millisecond), idRetention)
	return idRecord{
		key: key, expires: r.now + rest, costs: uint32(words[0] >> 32), receipt: uint32(words[0]),
		delay: uint32(words[1] >> 32), flags: uint8(words[1]),
	}
}
