package limiter

import "fmt"

// Origin says who chose a counter's limit. The numbers are stored and travel between nodes.
//
// Callers choose the keys and the lifetimes of all counters but those of policies. So a table
// keeps half of its MaxKeys for policies (see [Table.ReserveForPolicies]), and a sixteenth for each
// other origin that has a counter.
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

// ParseOrigin returns the origin that String calls name.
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

func (e *slot) origin() Origin { return Origin(e.flags & originFlags) }

// origin is that of all charges of c, which has at least one.
func (c *Call) origin() Origin { return c.Charges[0].Origin }

// ReserveForPolicies sets whether the table keeps half of its MaxKeys for [OriginPolicy] even
// while it has no such counter. Whenever it has one, it does so in any case. To the other
// origins, the table is full once only that reserve is free.
func (t *Table) ReserveForPolicies(on bool) { t.budget.policyReserve.Store(on) }

// Room returns how many more entries of MaxKeys the calls of an origin may take.
func (t *Table) Room(o Origin) int { return int(max(t.budget.limitOf(o)-t.budget.used.Load(), 0)) }

// Entries returns how much of [Table.Len] the counters, cooldowns, sliding logs and leases of an
// origin take. The rest is receipts and holds.
func (t *Table) Entries(o Origin) int { return int(t.budget.entries[o&Origin(originFlags)].Load()) }

// Purge deletes the counters, cooldowns, leases, receipts and sketches of an origin, and returns
// the number of counters. It locks one shard at a time. Durable counters must not be purged, so
// it does nothing for [OriginPolicy].
func (t *Table) Purge(o Origin) (counters int) {
	for i := 0; o != OriginPolicy && i < len(t.shards); i++ {
		counters += t.shards[i].purge(o)
	}
	return counters
}

func (s *shard) purge(o Origin) (counters int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.slots.len() {
		e := s.slots.at(i)
		if !s.slots.full(i) || e.origin() != o {
			continue
		}
		if e.algorithm&cooldownBit == 0 {
			counters++
		}
		if s.receipts != nil && len(s.receipts.open[e.counter()]) > 0 {
			s.dropOpenCharges(e.counter())
			s.changes.addList(e.counter())
		}
		s.markDirty(e)
		s.remove(i)
	}
	if s.holders != nil && o == OriginInline {
		for id := range s.holders.inline {
			counters++
			s.dropHolders(id)
			s.changes.addList(id)
		}
	}
	if s.receipts != nil && o == OriginInline {
		s.budget.release(s.receipts.purgeInline())
	}
	if s.sketches != nil {
		s.sketches.purge(o)
	}
	return counters
}
