package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// An adjustment need not know its key's count or billing day. It takes them from the counter's periods.

// guessedAnchor is the Anchor of a period that only adjustments have charged, without knowing its count.
// The first check replaces both.
const guessedAnchor = 0x7f

// wasCharged reports whether p has or has had usage. A reset also lists the periods of unused keys.
func (p UsagePeriod) wasCharged() bool { return p.Used > 0 || p.resetAt == 0 }

// lastTerms returns the latest period of c's counter whose count and anchor are the key's own.
func (d *draft) lastTerms(c *limiter.Charge) (last UsagePeriod, found bool) {
	periods := d.usage(c).periods
	if t, stored := termsOf(d.h.counter(c.ID(d.call.Subject))); stored {
		periods = append(periods, t.UsagePeriod)
	}
	for _, p := range slices.Backward(periods) {
		if p.wasCharged() && p.Anchor != guessedAnchor {
			return p, true
		}
	}
	return last, false
}

// withBillingDays returns a copy of the call whose limits have the anchors that last applied.
func (d *draft) withBillingDays() *limiter.Call {
	call := *d.call
	call.Charges = slices.Clone(call.Charges)
	for i, c := range d.durableCharges {
		if last, found := d.lastTerms(c); found {
			anchored := *c.Limit
			anchored.Anchor = int(last.Anchor)
			call.Charges[i].Limit = &anchored
		}
	}
	return &call
}

// updateTerms records c's count and anchor in its open period, even if the call has not charged that.
func (d *draft) updateTerms(c *limiter.Charge, guessed bool) {
	key := c.ID(d.call.Subject)
	counter := d.live(key)
	t, found := termsOf(counter)
	if !found {
		return
	}
	t.applyLimit(c.Limit)
	if guessed {
		t.Anchor = guessedAnchor
	}
	d.set(key, counter.withTerms(t))
	if guessed && t.hasKey {
		d.listPeriod(c, t.UsagePeriod) // it was listed with the key, before the mark
	}
}

// keepEmptiedPeriod keeps the terms of c's counter if a subtraction has deleted it.
func (d *draft) keepEmptiedPeriod(c *limiter.Charge, before Value) {
	t, found := termsOf(before)
	emptied := found && !d.get(c.ID(d.call.Subject)).Exists()
	if emptied && t.End != never { // a lifetime period would stay for good
		d.listPeriod(c, t.UsagePeriod)
	}
}

// listPeriod puts the terms of an open period in c's usage entry.
func (d *draft) listPeriod(c *limiter.Charge, p UsagePeriod) {
	u := d.usage(c)
	p.Used = 0
	listed := u.add(p)
	listed.Count = p.Count
	listed.Anchor = p.Anchor
	d.setUsage(c, u)
}
