package ledger

import (
	"cmp"

	"github.com/murmurate/murmurate/internal/base/room"
	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

// A counter's entry has its usage in Units and the end of its period in End. Extra has its reported
// thresholds, its scope, its periodInfo and its timeline.

func counterOf(v Value) durable.Counter {
	f := fields{v.Extra}
	return durable.Counter{Used: v.Units, End: v.End, Reports: int64(f.next())}
}

func scopeOf(v Value) durable.Scope {
	f := fields{v.Extra}
	f.next()
	return durable.Scope{Policy: f.next(), Generation: f.next()}
}

// Scope returns the scope of a counter. It is zero if no call of this release has used the counter.
func (v Value) Scope() durable.Scope { return scopeOf(v) }

// WithScope returns a counter with another scope.
func (v Value) WithScope(scope durable.Scope) Value {
	return v.withFields(counterOf(v).Reports, scope)
}

// withFields replaces the fields of a counter that this release knows.
func (v Value) withFields(reports int64, scope durable.Scope) Value {
	if reports == counterOf(v).Reports && scope == scopeOf(v) {
		return v
	}
	later := fields{v.Extra}
	later.skip(counterFields)
	var buf [32]byte
	v.Extra = string(appendFields(buf[:0], uint64(reports), scope.Policy, scope.Generation)) + later.rest
	return v
}

func (v Value) window() limiter.Window { return limiter.Window{Used: v.Units, End: v.End} }

// counter returns the entry of a counter. One that was restored from a backup may lack its tag.
func (b *Book) counter(key Key) Value {
	if value := b.entries.get(key); value.Exists() {
		return value
	}
	return b.entries.get(key.Untagged())
}

// setCounter records what the table has made of a charge's counter. r is its open row, or nil.
func (d *draft) setCounter(of *limiter.Charge, change durable.Change, r *row) {
	key := of.ID(d.call.Subject)
	c := change.Counter
	old := d.h.counter(key)
	// The table's clock can be a moment ahead. It has then found the counter unused, and not emptied it.
	ended := old.End <= d.now.Wall || (old.Units > 0 && change.Units == 0)
	bothUnused := c.End == 0 && ended

	// A lifetime counter of an earlier release may never change again, and only its scope can free it.
	gainsScope := c.End == never && scopeOf(old) == durable.Scope{} && d.stamp.Scope != durable.Scope{} && !d.m.disk.suspect
	unchanged := c == counterOf(old) && !gainsScope && r == nil
	if bothUnused || unchanged {
		return
	}
	if old.Exists() && !d.get(key).Exists() {
		d.set(key.Untagged(), Value{})
	}
	if c.End == 0 {
		d.releaseKey(Entry{key, old})
		d.set(key, Value{})
		return
	}
	scope := cmp.Or(d.stamp.Scope, scopeOf(old))
	value := Value{End: c.End, Units: c.Used, Extra: old.Extra, single: old.single}
	value = value.withFields(c.Reports, scope)
	d.set(key, d.recordUsage(of, old, value, r))
}

// pin gives the table a counter of a partition that this node owns.
func (m *Machine) pin(now limiter.Instant, key Key, value Value) {
	c := counterOf(value)
	c.Group = room.GroupOfHash(scopeOf(value).Policy)
	m.options.Table.Pin(now, key, c)
}

func (m *Machine) pinAll(now limiter.Instant, h *holding) {
	h.reviewAt = atOnce // the previous owner may have had other policies
	for key, value := range h.entries.all {
		if isCounter(key) {
			m.pin(now, key, value)
		}
	}
}

// Estimate returns the highest usage of a counter that this node knows, whether or not it is current.
func (m *Machine) Estimate(now limiter.Instant, key Key) (highest limiter.Window) {
	for b := range m.holding(m.partitionOf(key.Subject)).books {
		if v := b.counter(key); v.End > now.Wall && v.Units > highest.Used {
			highest = limiter.Window{Used: v.Units, End: v.End}
		}
	}
	return highest
}
