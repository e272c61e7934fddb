package limiter

import (
	"cmp"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/internal/invariants"
)

// LeaseID identifies a concurrency lease. The caller generates it from 128 random bits. The
// zero value means no lease.
type LeaseID struct{ Hi, Lo uint64 }

// holder is a lease that occupies a slot of a concurrency limit.
type holder struct {
	lease   LeaseID
	expires int64  // Instant.Mono
	inline  bool   // the limit has OriginInline rather than OriginPolicy
	place   uint8  // account.place; set by shard.countHolder
	group   uint32 // Charge.Group
}

// holderStore lists the holders of a shard's concurrency limits.
// Only shard.setHolders stores or deletes a list.
//
// Invariants:
//   - Each list is sorted by expiry, and none is empty. A shard without holders has no store.
//   - A counter is in inline exactly if the first holder of its list is inline. The whole list
//     counts toward the entries of that holder's origin.
//   - peak is at least len(byCounter).
type holderStore struct {
	byCounter map[counterKey][]holder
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
	s.uncountHolders(holders[:expired])
	return s.setHolders(id, slices.Delete(holders, 0, expired))
}

// removeHolder frees the slot of a lease, if it has one.
func (s *shard) removeHolder(now Instant, id counterKey, lease LeaseID) {
	holders := s.liveHolders(now, id)
	if at := holderIndex(holders, lease); at >= 0 {
		s.budget.release(1)
		s.uncountHolders(holders[at : at+1])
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
		s.uncountHolders(holders)
		s.setHolders(id, nil)
	}
}

// smallHolderList is the capacity up to which a list of holders is never shrunk.
const smallHolderList = 16

// setHolders stores and returns a counter's holders. It reallocates a list that uses less
// than a quarter of its capacity.
func (s *shard) setHolders(id counterKey, holders []holder) []holder {
	s.countByOrigin(id, holders)

	if len(holders) == 0 {
		delete(s.holders.byCounter, id)
		if len(s.holders.byCounter) == 0 {
			s.holders = nil
		}
		return nil
	}

	if cap(holders) > smallHolderList && len(holders) < cap(holders)/4 {
		smaller := make([]holder, len(holders), 2*len(holders))
		copy(smaller, holders)
		holders = smaller
	}

	if s.holders == nil {
		s.holders = &holderStore{byCounter: make(map[counterKey][]holder)}
	}
	s.holders.byCounter[id] = holders
	if holders[0].inline {
		addToSet(&s.holders.inline, id)
	}
	s.holders.peak = max(s.holders.peak, len(s.holders.byCounter))

	if invariants.Enabled {
		s.holders.checkInvariants(id)
	}
	return holders
}

// countByOrigin updates the entry counts by origin before a counter's holders are replaced.
// The old list may have been overwritten, so only its length is read.
func (s *shard) countByOrigin(id counterKey, holders []holder) {
	if store := s.holders; store != nil {
		_, wasInline := store.inline[id]
		before := len(store.byCounter[id])
		s.budget.entries[holderOrigin(wasInline)].Add(-int64(before))
		delete(store.inline, id)
	}
	if len(holders) > 0 {
		s.budget.entries[holderOrigin(holders[0].inline)].Add(int64(len(holders)))
	}
}

// countHolder adds h to the account of its group.
func (s *shard) countHolder(h *holder) {
	a := s.accountFor(holderOrigin(h.inline), label{group: h.group})
	h.place = a.place
	s.count(a, 1)
}

// uncountHolders subtracts holders from their accounts.
func (s *shard) uncountHolders(holders []holder) {
	for _, h := range holders {
		s.count(account{origin: holderOrigin(h.inline), place: h.place, essential: true}, -1)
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
		live := s.liveHolders(now, id)
		dropped += len(holders) - len(live)
		visited++
		if visited == maxVisit {
			break
		}
	}

	// The store is nil again if its last holder has just expired.
	if s.holders != nil && s.holders.sparse() {
		s.holders = s.holders.compacted()
	}
	return dropped
}

// sparse reports whether the store has been large, and has lost most of its lists since.
func (b *holderStore) sparse() bool { return b.peak > maxVisit && len(b.byCounter) < b.peak/4 }

// compacted returns a copy of b in new maps, because a map never gives memory back.
func (b *holderStore) compacted() *holderStore {
	byCounter := make(map[counterKey][]holder, len(b.byCounter))
	maps.Copy(byCounter, b.byCounter)
	return &holderStore{
		byCounter: byCounter,
		inline:    maps.Collect(maps.All(b.inline)),
		peak:      len(byCounter),
	}
}
