package ledger

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// maxResetMemory is how long the reset of a lifetime quota is remembered. Other resets are until
// their period ends.
const maxResetMemory = int64(400 * 24 * time.Hour)

// resetEntry says when a counter was last reset. The zero value means that it was not.
type resetEntry struct {
	// at is stored in Units. It grows with each reset of the counter.
	at int64
	// end is when the entry expires.
	end int64
}

func resetOf(v Value) resetEntry { return resetEntry{at: v.Units, end: v.End} }

func (r resetEntry) value() Value { return Value{End: r.end, Units: r.at} }

// next returns a further reset that is made now, and remembered until end.
func (r resetEntry) next(now, end int64) resetEntry {
	at := max(now, r.at+1) // the previous owner's clock may have been ahead
	return resetEntry{at: at, end: end}
}

// lastReset returns the latest reset of c's counter.
func (d *draft) lastReset(c *limiter.Charge) resetEntry {
	return resetOf(d.get(resetKey(d.call.Subject, c.Tag)))
}

// reset clears the call's counters, and remembers when, so that earlier usage is not charged afterwards.
func (d *draft) reset() error {
	switch d.ticketState() {
	case ticketApplied:
		return d.peek() // a second reset would erase the calls since the first
	case ticketVoided, ticketFinal:
		return errOutdated
	default:
	}

	// The table is about to delete the counters, so note their periods first.
	var ends [limiter.MaxCharges]int64
	for i := range min(len(d.limits), len(ends)) {
		ends[i] = d.limits[i].End
	}
	periods := make([][]UsagePeriod, len(d.call.Charges))
	for i, c := range d.durableCharges {
		periods[i] = d.periods(c)
	}
	if err := d.run(d.tableCall(), limiter.AnonymousAttempt); err != nil {
		return err
	}
	for i, c := range d.durableCharges {
		earlier := d.lastReset(c)
		end := max(ends[i], periodEnd(c.Limit, d.now.Wall), earlier.end)
		rememberUntil := min(end, d.now.Wall+maxResetMemory)
		reset := earlier.next(d.now.Wall, rememberUntil)
		d.set(resetKey(d.call.Subject, c.Tag), reset.value())
		d.clearChronologies(c, periods[i])
		d.recordReset(c, end, reset.at)
		d.voidMarkedCharges(c)
	}
	d.setTicket(ticketApplied, nil)
	return nil
}

// recordReset remembers a reset for as long as its period is kept. The entry of kindReset ends sooner.
func (d *draft) recordReset(c *limiter.Charge, end, at int64) {
	if !d.keepsUsage() || end == never {
		return
	}
	u := d.usage(c)
	info := d.newPeriodInfo(c, Value{End: end})
	p := u.add(info.UsagePeriod)
	p.Used = 0
	p.resetAt = at
	d.setUsage(c, u)
}

// clearChronologies follows a reset. It keeps only the subtractions of the periods that were open, because a
// restore that undoes the reset must not undo those.
func (d *draft) clearChronologies(c *limiter.Charge, before []UsagePeriod) {
	for _, p := range before {
		isOpen := p.End > d.now.Wall
		if !isOpen || !p.stored.hasSteps() || !d.keepsUsage() {
			continue
		}
		var cleared chronology
		if p.End != never { // a reset frees the memory of a lifetime quota
			previous := p.readChronology(nil)
			cleared.addSubtractionsOf(&previous)
		}
		p.setChronology(&cleared)
		d.listChronology(c, p)
	}
}

// resets returns the latest reset of each counter, in any generation of its policy.
func (b *Book) resets() map[keyLimit]resetEntry {
	resets := make(map[keyLimit]resetEntry)
	for key, value := range b.entries.all {
		if kindOf(key) != kindReset {
			continue
		}
		counter := limitOf(key)
		if reset := resetOf(value); reset.at > resets[counter].at {
			resets[counter] = reset
		}
	}
	return resets
}
