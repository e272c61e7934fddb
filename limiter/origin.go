package limiter

import "fmt"

// Origin says where a counter's limit came from. Its values are stored and sent to peers,
// and never change.
//
// Clients control the keys and lifetimes of all counters except those of policies. A node's table
// therefore reserves half of MaxKeys for policies; see [Table.ReserveForPolicies].
type Origin uint8

const (
	// OriginPolicy is a configured policy.
	OriginPolicy Origin = iota
	// OriginInline is a limit that came with a check.
	OriginInline
	// OriginRedis is a command of the Redis listener.
	OriginRedis
	// OriginEnvoy is a descriptor of the Envoy listener.
	OriginEnvoy
)

var originNames = [...]string{OriginPolicy: "policy", OriginInline: "inline", OriginRedis: "redis", OriginEnvoy: "envoy"}

// ParseOrigin is the inverse of [Origin.String]. It reports whether name is known.
func ParseOrigin(name string) (Origin, bool) {
	for o, n := range originNames {
		if n == name {
			return Origin(o), true
		}
	}
	return 0, false
}

// String returns "policy", "inline", "redis" or "envoy".
func (o Origin) String() string {
	if int(o) < len(originNames) {
		return originNames[o]
	}
	return fmt.Sprintf("origin(%d)", uint8(o))
}

func (e *cell) origin() Origin { return Origin(e.flags & originFlags) }

// origin returns the origin that all of c's charges share. c must have a charge.
func (c *Call) origin() Origin { return c.Charges[0].Origin }

// ReserveForPolicies sets whether the table reserves half of MaxKeys for [OriginPolicy]
// while it has no policy counters. With any such counter, it always does. The entries of other
// origins that are never forgotten must fit in the rest. It has no effect without [TableOptions.Forget].
func (t *Table) ReserveForPolicies(on bool) { t.budget.policyReserve.Store(on) }

// Room returns how many more entries of MaxKeys the calls of an origin may take. With
// [TableOptions.Forget], it is the room for entries that are never forgotten.
func (t *Table) Room(o Origin) int { return int(t.budget.room(o)) }

// Entries returns how much of [Table.Len] the counters, cooldowns, sliding logs and concurrency leases of an
// origin take. The rest is receipts and holds.
func (t *Table) Entries(o Origin) int { return int(t.budget.entries[o&Origin(originFlags)].Load()) }

// Purge deletes the counters, cooldowns, concurrency leases and receipts of an origin, and returns
// the number of counters. It locks one shard at a time. Durable counters must not be purged, so
// it does nothing for [OriginPolicy].
func (t *Table) Purge(o Origin) (counters int) {
	if o == OriginPolicy {
		return 0
	}
	for i := range t.shards {
		counters += t.shards[i].purge(o)
	}
	return counters
}

// purge implements [Table.Purge] for one shard. It acquires s.mu.
func (s *shard) purge(o Origin) (counters int) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for i := range s.cells.len() {
		e := s.cells.at(i)
		if !s.cells.full(i) || e.origin() != o {
			continue
		}

		if e.algorithm()&cooldownBit == 0 {
			counters++
		}
		if s.receipts != nil && len(s.receipts.open[e.counter()]) > 0 {
			s.dropOpenCharges(e.counter())
			s.changes.addList(e.counter())
		}
		s.markDirty(e)
		s.remove(i)
	}

	// Holders and settled receipts record only whether their limit is inline.
	if s.holders != nil && o == OriginInline {
		for id := range s.holders.inline {
			counters++
			s.dropHolders(id)
			s.changes.addList(id)
		}
	}
	if s.receipts != nil && o == OriginInline {
		s.dropGenerations(func(g *generation) bool { return g.inline })
	}

	if o == OriginRedis {
		counters += s.purgeValues()
	}
	return counters
}
