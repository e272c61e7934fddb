package fallback

import (
	"maps"
	"time"

	"github.com/murmurate/murmurate/internal/randid"
	"github.com/murmurate/murmurate/limiter"
)

// slot is what one lease holds of a key's concurrency limits.
type slot struct {
	charges []limiter.Charge
	ttl     time.Duration // the call's
	lapses  int64         // at the latest, of Instant.Mono
}

// track follows what an admitted call does to the slots of a key that is owed.
func (a *arrears) track(call *limiter.Call) {
	if !call.Op.OfLease() {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	d, owes := a.debts[call.Subject]
	now := a.clock.Now().Mono
	maps.DeleteFunc(d.slots, func(id limiter.LeaseID, s slot) bool { return id == call.Lease || s.lapses <= now })
	if !owes || call.Op == limiter.Release {
		return
	}
	s := slot{ttl: call.TTL, lapses: now + int64(call.TTL)}
	for _, c := range call.Charges {
		if limit := *c.Limit; limit.Algorithm == limiter.Concurrency { // the call's memory is another's
			s.charges = append(s.charges, limiter.Charge{Limit: &limit, Tag: c.Tag, Cost: c.Cost})
		}
	}
	if d.slots == nil {
		d.slots = make(map[limiter.LeaseID]slot)
	}
	d.slots[call.Lease] = s
	a.debts[call.Subject] = d
}

// occupations are the calls that give the leases their slots elsewhere.
func (d *debt) occupations(subject limiter.Subject, now limiter.Instant) (calls []limiter.Call) {
	for id, s := range d.slots {
		if s.lapses > now.Mono {
			calls = append(calls, limiter.Call{
				Op: limiter.Occupy, Subject: subject, Charges: s.charges, Hold: randid.New[limiter.HoldID](), Lease: id, TTL: s.ttl, Conserve: d.conserve,
			})
		}
	}
	return calls
}
