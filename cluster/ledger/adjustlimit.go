package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// An adjustment need not know its key's count or billing day. It takes them from the counter's periods.

// guessedAnchor is the Anchor of a period that only adjustments have charged, without knowing its count.
// The first check replaces both.
const guessedAnchor = 0x7f

// isGuessed reports whether the count and the anchor of p may not be the key's own.
func (p *UsagePeriod) isGuessed() bool { return p.Anchor == guessedAnchor }

func (p *UsagePeriod) markGuessed() { p.Anchor = guessedAnchor }

// wasCharged reports whether p has or has had usage. A reset or a subtraction also lists the periods of
// unused keys.
func (p UsagePeriod) wasCharged() bool {
	if p.Used > 0 {
		return true
	}
	if !p.stored.exists() {
		return p.resetAt == 0 // without a chronology, only a reset can have listed an unused key
	}
	t := p.readChronology(nil)
	return t.lastCheck > 0 || slices.ContainsFunc(t.steps, func(s step) bool { return s.units > 0 })
}

// lastKnownLimit returns the latest period of c's counter whose count and anchor are the key's own.
func (d *draft) lastKnownLimit(c *limiter.Charge) (last UsagePeriod, found bool) {
	periods := d.usage(c).periods
	if info, stored := periodInfoOf(d.counter(c)); stored {
		periods = append(periods, info.UsagePeriod)
	}
	for _, p := range slices.Backward(periods) {
		if p.wasCharged() && !p.isGuessed() {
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
		if last, found := d.lastKnownLimit(c); found {
			anchored := *c.Limit
			anchored.Anchor = int(last.Anchor)
			call.Charges[i].Limit = &anchored
		}
	}
	return &call
}

// hasLimit reports whether the row has a count of the key's own, which an adjustment must not replace.
func (r *row) hasLimit() bool {
	wasUsed := r.Used > 0 || r.lastCheck > 0
	return wasUsed && !r.isGuessed()
}
