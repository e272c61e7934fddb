package ledger

import (
	"cmp"
	"time"

	"github.com/murmurate/murmurate/internal/base/room"
	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

// A counter's entry has its usage in Units and the end of its period in End. Extra has its reported
// thresholds, its scope, its terms and its timeline.

// maxResetMemory is how long the reset of a lifetime quota is remembered. Other resets are until
// their period ends.
const maxResetMemory = int64(400 * 24 * time.Hour)

func counterOf(v Value) durable.Counter {
	f := fields{v.Extra}
	return durable.Counter{Used: v.Units, End: v.End, Reports: int64(f.next())}
}

func scopeOf(v Value) durable.Scope {
	f := fields{v.Extra}
	f.next()
	return durable.Scope{Policy: f.next(), Generation: f.next()}
}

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
	m.o.Table.Pin(now, key, c)
}

func (m *Machine) pinAll(now limiter.Instant, h *holding) {
	h.reviewAt = atOnce // the previous owner may have had other policies
	for key, value := range h.entries.all {
		if key.Algorithm.Windowed() {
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

func (d *draft) resetKey(c *limiter.Charge) Key {
	return Key{Subject: d.call.Subject, Tag: c.Tag, Algorithm: kindReset}
}

// resetAt returns when c's counter was last reset, or 0.
func (d *draft) resetAt(c *limiter.Charge) int64 { return d.get(d.resetKey(c)).Units }

// reset clears the call's counters, and remembers when, so that earlier usage is not charged afterwards.
func (d *draft) reset() error {
	switch d.ticketState() {
	case ticketApplied:
		return d.peek() // a second reset would erase the calls since the first
	case ticketVoided, ticketFinal:
		return errOutdated
	default:
	}
	var ends [limiter.MaxCharges]int64
	for i := range min(len(d.limits), len(ends)) {
		ends[i] = d.limits[i].End
	}
	periods := make([][]UsagePeriod, len(d.call.Charges))
	for i, c := range d.durableCharges {
		periods[i] = d.periods(c)
	}
	if err := d.run(d.tableCall(), durable.Anonymous); err != nil {
		return err
	}
	for i, c := range d.durableCharges {
		earlier := d.get(d.resetKey(c))
		end := max(ends[i], periodEnd(c.Limit, d.now.Wall), earlier.End)
		at := max(d.now.Wall, earlier.Units+1) // the previous owner's clock may have been ahead
		d.set(d.resetKey(c), Value{End: min(end, d.now.Wall+maxResetMemory), Units: at})
		d.clearTimelines(c, periods[i])
		d.recordReset(c, end, at)
		d.voidMarkedCharges(c)
	}
	d.setTicket(ticketApplied, nil)
	return nil
}

// periodEnd returns the end of the period that contains the time at, or that a first call then opens.
func periodEnd(l *limiter.Limit, at int64) int64 { return at + int64(l.WindowEnd(limiter.At(at))) }

// inPeriodOfCheck reports whether c's counter has neither ended its period nor been reset since the
// call's check. It goes by the time of the check, and so is for checks that the owner has not decided.
func (d *draft) inPeriodOfCheck(c *limiter.Charge) bool {
	at := d.stamp.CheckedAt
	resetSince := d.resetAt(c) > at && d.call.Stamp != nil
	return d.endOfCheck(c) > d.now.Wall && !resetSince
}
