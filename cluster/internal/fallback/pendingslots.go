package fallback

import (
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// slot is what one lease holds of a key's concurrency limits.
type slot struct {
	charges []limiter.Charge
	ttl     time.Duration
	expires int64 // Instant.Mono
}

// trackSlots records how an admitted call changes the slots of a key with pending usage.
func (p *pendingUsage) trackSlots(call *limiter.Call) {
	if !call.Op.OfLease() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	key, pending := p.keys[call.Subject]
	now := p.clock.Now().Mono
	maps.DeleteFunc(key.slots, func(id limiter.LeaseID, s slot) bool { return id == call.Lease || s.expires <= now })
	if !pending || call.Op == limiter.Release {
		return
	}
	s := slot{ttl: call.TTL, expires: now + int64(call.TTL)}
	for _, c := range call.Charges {
		if limit := *c.Limit; limit.Algorithm == limiter.Concurrency { // copied, because the caller may reuse it
			s.charges = append(s.charges, limiter.Charge{Limit: &limit, Tag: c.Tag, Cost: c.Cost})
		}
	}
	if key.slots == nil {
		key.slots = make(map[limiter.LeaseID]slot)
	}
	key.slots[call.Lease] = s
	p.keys[call.Subject] = key
}

// slotCalls returns the calls that occupy the key's unexpired slots at the owner.
func (k *pendingKey) slotCalls(subject limiter.Subject, now limiter.Instant) (calls []*usageCall) {
	for id, s := range k.slots {
		if s.expires > now.Mono {
			calls = append(calls, &usageCall{
				Call:      limiter.Call{Op: limiter.Occupy, Subject: subject, Charges: s.charges, Lease: id, TTL: s.ttl, Conserve: k.conserve},
				taken:     now,
				lifetimes: slices.Repeat([]time.Duration{time.Duration(s.expires - now.Mono)}, len(s.charges)),
			})
		}
	}
	return calls
}
