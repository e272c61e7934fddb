package ledger

import (
	"cmp"

	"github.com/murmurate/murmurate/limiter"
)

// A counter's entry has its usage in Units and the end of its period in End. Extra has its reported
// thresholds, its scope, its periodInfo, its chronology and its tier.

func counterOf(v Value) limiter.DurableCounter {
	f := fields{v.Extra}
	return limiter.DurableCounter{Used: v.Units, End: v.End, Reports: int64(f.next())}
}

func scopeOf(v Value) limiter.CounterScope {
	f := fields{v.Extra}
	f.skip(1) // the reported thresholds
	return limiter.CounterScope{Policy: f.next(), Generation: f.next()}
}

// Scope returns the scope of a counter. It is zero if no call of this release has used the counter.
func (v Value) Scope() limiter.CounterScope { return scopeOf(v) }

// WithScope returns a counter with another scope.
func (v Value) WithScope(scope limiter.CounterScope) Value {
	return v.withFields(counterOf(v).Reports, scope)
}

// withFields replaces the fields of a counter that this release knows.
func (v Value) withFields(reports int64, scope limiter.CounterScope) Value {
	if reports == counterOf(v).Reports && scope == scopeOf(v) {
		return v
	}
	later := fields{v.Extra}
	later.skip(counterFields)
	var buf [32]byte
	known := appendFields(buf[:0], uint64(reports), scope.Policy, scope.Generation)
	v.Extra = string(known) + later.rest
	return v
}

func (v Value) window() limiter.Window { return limiter.Window{Used: v.Units, End: v.End} }

// withWindow returns a counter with the usage and the end of w.
func (v Value) withWindow(w limiter.Window) Value {
	v.End = w.End
	v.Units = w.Used
	return v
}

// counter returns the entry of a counter. One that was restored from a backup may lack its tag.
func (b *Book) counter(key Key) Value {
	if value := b.entries.get(key); value.Exists() {
		return value
	}
	return b.entries.get(key.Untagged())
}

// counter returns the entry of c's counter, even if its period has ended.
func (d *draft) counter(c *limiter.Charge) Value { return d.h.counter(c.ID(d.call.Subject)) }

// setCounter records what the table has made of a charge's counter. r is its open row, or nil.
func (d *draft) setCounter(of *limiter.Charge, change limiter.DurableChange, r *row) {
	key := of.ID(d.call.Subject)
	c := change.DurableCounter
	old := d.h.counter(key)
	isUnused := c.End == 0

	// The table's clock can be a moment ahead. It has then found the counter unused, and not emptied it.
	endedInTable := old.Units > 0 && change.Units == 0
	wasUnused := old.End <= d.now.Wall || endedInTable
	if isUnused && wasUnused {
		return // an ended counter stays in the book until the next period opens
	}
	if r == nil && c == counterOf(old) && !d.givesScopeTo(old) {
		return
	}

	wasUntagged := old.Exists() && !d.get(key).Exists()
	if wasUntagged {
		d.set(key.Untagged(), Value{})
	}
	if isUnused {
		d.releaseKey(Entry{key, old})
		d.set(key, Value{})
		return
	}
	scope := cmp.Or(d.stamp.Scope, scopeOf(old))
	value := old.withWindow(limiter.Window{Used: c.Used, End: c.End})
	value = value.withFields(c.Reports, scope)
	value = d.recordUsage(of, old, value, r)
	d.set(key, value)
}

// givesScopeTo reports whether the call should store its scope in a counter that it does not change. A lifetime
// counter of an earlier release may never change again, and only its scope can free it.
func (d *draft) givesScopeTo(counter Value) bool {
	lacksScope := counter.End == never && scopeOf(counter) == limiter.CounterScope{}
	return lacksScope && d.keepsUsage() && !d.m.disk.suspect
}

// pin gives the table a counter of a partition that this node owns.
func (m *Machine) pin(now limiter.Instant, key Key, value Value) {
	c := counterOf(value)
	c.Group = limiter.GroupOfHash(scopeOf(value).Policy)
	m.options.Table.Pin(now, key, c)
}

// pinAll gives the table the counters of a partition that this node has taken over.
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
	for b := range m.holdingOf(key).books {
		if v := b.counter(key); v.End > now.Wall && v.Units > highest.Used {
			highest = v.window()
		}
	}
	return highest
}
