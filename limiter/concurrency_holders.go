package limiter

import (
	"cmp"
	"maps"
	"slices"
)

// LeaseID names one holder of slots. Whoever acquires makes it of 128 random
// bits. The zero value names none.
type LeaseID struct{ Hi, Lo uint64 }

// holder is a lease that has a slot.
type holder struct {
	lease   LeaseID
	expires int64 // Instant.Mono from which it counts no more
	inline  bool  // its limit's origin; otherwise that is a policy
}

// holderBook is who has the slots of one shard. Most shards have nobody, and no
// book.
type holderStore struct {
	byCounter map[counterKey][]holder // no list is empty
	inline    map[counterKey]struct{} // the lists of inline limits
	peak      int                     // lists that there were at once in this map
}

// withHolder puts h among holders, which are in the order in which they lapse.
func insertHolder(holders []holder, h holder) []holder {
	at, _ := slices.BinarySearchFunc(holders, h.expires, func(other holder, expires int64) int {
		return cmp.Or(cmp.Compare(other.expires, expires), -1) // behind its equals
	})
	return slices.Insert(holders, at, h)
}

// holderOf is the place of a lease among holders, or -1.
func holderIndex(holders []holder, id LeaseID) int {
	return slices.IndexFunc(holders, func(h holder) bool { return h.lease == id })
}

// holdersOf is who has the slots of c. Those that have lapsed go first.
func (s *shard) holdersOf(now Instant, subject Subject, c *Charge) []holder {
	if s.holders == nil {
		return nil
	}
	return s.dropExpiredHolders(now, c.counterOf(subject))
}

func (s *shard) dropExpiredHolders(now Instant, id counterKey) []holder {
	holders, expired := s.holders.byCounter[id], 0
	for expired < len(holders) && holders[expired].expires <= now.Mono {
		expired++
	}
	if expired == 0 {
		return holders
	}
	s.budget.release(expired)
	return s.setHolders(id, slices.Delete(holders, 0, expired))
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

// keepHolders leaves a limit with the given holders, in no more than some four
// times the memory that they need.
func (s *shard) setHolders(id counterKey, holders []holder) []holder {
	const little = 16
	s.countHolders(id, holders)
	switch {
	case len(holders) == 0:
		if delete(s.holders.byCounter, id); len(s.holders.byCounter) == 0 {
			s.holders = nil
		}
		return nil
	case cap(holders) > little && len(holders) < cap(holders)/4:
		holders = append(make([]holder, 0, 2*len(holders)), holders...)
	}
	if s.holders == nil {
		s.holders = &holderStore{byCounter: make(map[counterKey][]holder)}
	}
	if s.holders.byCounter[id] = holders; holders[0].inline {
		addToSet(&s.holders.inline, id)
	}
	s.holders.peak = max(s.holders.peak, len(s.holders.byCounter))
	return holders
}

// countHolders updates the entries of each origin for a limit that gets other holders. The former
// list may have been overwritten, so only its length is read.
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

func holderOrigin(inline bool) Origin {
	if inline {
		return OriginInline
	}
	return OriginPolicy
}

// sweepHolders drops slots that have lapsed and returns how many. Of many
// lists it looks at some: a map is ranged over from anywhere, so that all get
// their turn.
func (s *shard) sweepHolders(now Instant) (dropped int) {
	if s.holders == nil {
		return 0
	}
	visited := 0
	for id, holders := range s.holders.byCounter {
		dropped += len(holders) - len(s.dropExpiredHolders(now, id))
		if visited++; visited == maxVisit {
			break
		}
	}
	if b := s.holders; b != nil && b.peak > maxVisit && len(b.byCounter) < b.peak/4 {
		fresh := make(map[counterKey][]holder, len(b.byCounter)) // a map keeps its room
		maps.Copy(fresh, b.byCounter)
		s.holders = &holderStore{byCounter: fresh, inline: maps.Collect(maps.All(b.inline)), peak: len(fresh)}
	}
	return dropped
}
