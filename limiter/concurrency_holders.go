package limiter

import (
	"cmp"
	"maps"
	"slices"
)

// LeaseID identifies a concurrency lease. The caller generates it from 128 random bits. The
// zero value means no lease.
type LeaseID struct{ Hi, Lo uint64 }

// holder is a lease that occupies a slot of a concurrency limit.
type holder struct {
	lease   LeaseID
	expires int64 // Instant.Mono
	inline  bool  // the limit has OriginInline rather than OriginPolicy
}

// holderStore lists the holders of a shard's concurrency limits.
type holderStore struct {
	byCounter map[counterKey][]holder // sorted by expiry; no list is empty
	inline    map[counterKey]struct{} // the lists of inline limits
	peak      int                     // largest len(byCounter) since it was allocated
}

// insertHolder inserts h into holders, which is sorted by expiry.
func insertHolder(holders []holder, h holder) []holder {
	at, _ := slices.BinarySearchFunc(holders, h.expires, func(other holder, expires int64) int {
		return cmp.Or(cmp.Compare(other.expires, expires), -1) // insert after equal elements
	})
	return slices.Insert(holders, at, h)
}

// holderIndex returns the index of a lease in holders, or -1.
func holderIndex(holders []holder, id LeaseID) int {
	for i := range holders {
		if holders[i].lease.Lo == id.Lo && holders[i].lease.Hi == id.Hi {
			return i
		}
	}
	return -1
}

// holdersOf returns the holders of c's limit, after removing expired ones.
func (s *shard) holdersOf(now Instant, subject Subject, c *Charge) []holder {
	return s.liveHolders(now, c.counterOf(subject))
}

// liveHolders removes a counter's expired holders and returns the rest.
func (s *shard) liveHolders(now Instant, id counterKey) []holder {
	if s.holders == nil {
		return nil
	}
	holders := s.holders.byCounter[id]
	expired := 0
	for expired < len(holders) && holders[expired].expires <= now.Mono {
		expired++
	}
	if expired == 0 {
		return holders
	}
	s.budget.release(expired)
	return s.setHolders(id, slices.Delete(holders, 0, expired))
}

// removeHolder frees the slot of a lease, if it has one.
func (s *shard) removeHolder(now Instant, id counterKey, lease LeaseID) {
	holders := s.liveHolders(now, id)
	if at := holderIndex(holders, lease); at >= 0 {
		s.budget.release(1)
		s.setHolders(id, slices.Delete(holders, at, at+1))
		recordEdit(s.changes, id, holderRemoved(lease))
	}
}

// dropHolders frees all slots of a limit.
func (s *shard) dropHolders(id counterKey) {
	if s.holders == nil {
		return
	}
	if holders := s.holders.byCounter[id]; len(holders) > 0 {
		s.budget.release(len(holders))
		s.setHolders(id, nil)
	}
}

// setHolders stores and returns a counter's holders. It reallocates a list that uses less
// than a quarter of its capacity.
func (s *shard) setHolders(id counterKey, holders []holder) []holder {
	const little = 16
	s.countHolders(id, holders)
	switch {
	case len(holders) == 0:
		delete(s.holders.byCounter, id)
		if len(s.holders.byCounter) == 0 {
			s.holders = nil
		}
		return nil
	case cap(holders) > little && len(holders) < cap(holders)/4:
		holders = append(make([]holder, 0, 2*len(holders)), holders...)
	}
	if s.holders == nil {
		s.holders = &holderStore{byCounter: make(map[counterKey][]holder)}
	}
	s.holders.byCounter[id] = holders
	if holders[0].inline {
		addToSet(&s.holders.inline, id)
	}
	s.holders.peak = max(s.holders.peak, len(s.holders.byCounter))
	return holders
}

// countHolders updates the entry counts by origin before a counter's holders are replaced.
// The old list may have been overwritten, so only its length is read.
func (s *shard) countHolders(id counterKey, holders []holder) {
	if b := s.holders; b != nil {
		_, inline := b.inline[id]
		s.budget.entries[holderOrigin(inline)].Add(-int64(len(b.byCounter[id])))
		delete(b.inline, id)
	}
	if len(holders) > 0 {
		s.budget.entries[holderOrigin(holders[0].inline)].Add(int64(len(holders)))
	}
}

// holderOrigin converts holder.inline to an Origin.
func holderOrigin(inline bool) Origin {
	if inline {
		return OriginInline
	}
	return OriginPolicy
}

// sweepHolders removes expired holders and returns their number. It visits at most maxVisit
// counters, and relies on random map order to reach them all eventually.
func (s *shard) sweepHolders(now Instant) (dropped int) {
	if s.holders == nil {
		return 0
	}
	visited := 0
	for id, holders := range s.holders.byCounter {
		dropped += len(holders) - len(s.liveHolders(now, id))
		visited++
		if visited == maxVisit {
			break
		}
	}
	if b := s.holders; b != nil && b.peak > maxVisit && len(b.byCounter) < b.peak/4 {
		fresh := make(map[counterKey][]holder, len(b.byCounter)) // maps never shrink
		maps.Copy(fresh, b.byCounter)
		s.holders = &holderStore{byCounter: fresh, inline: maps.Collect(maps.All(b.inline)), peak: len(fresh)}
	}
	return dropped
}
