package hotkey

import (
	"math"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// MaxDenialTTL bounds how long a denial is cached, and so how late this node sees a reset or a
	// refund made through another node.
	MaxDenialTTL = time.Second
	// driftDivisor shortens a denial's TTL by 1/driftDivisor, in case the owner's clock runs
	// faster. Each node slews its wall time by at most half of that.
	driftDivisor = 500
)

// denial is a cached denial from a key's owner.
type denial struct {
	// received is when the reply arrived. Waits count from then, so that none is too short.
	received int64
	// until is when the denial expires, no later than a limit could admit the call.
	until    int64
	conserve bool
	limits   []limitResult
}

// limitResult is one charge of a denied call, with its result.
type limitResult struct {
	limit  limiter.Limit
	charge limiter.Charge // without its Limit
	result limiter.Result
}

// cacheDenial clears the key's cached denial, and caches the reply to q if denialTTL allows.
func (c *Cache) cacheDenial(q *Question, now int64) {
	life := denialTTL(q)
	until := q.At + int64(life-life/driftDivisor)
	k := c.find(q.Call.Subject)
	if until > now {
		k = c.findOrAdd(q.Call.Subject, now)
	}
	if k == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	d := &k.denial
	d.until = 0
	if until <= now || q.At <= c.lastReset.Load() {
		return
	}
	k.keep(until)
	*d = denial{received: now, until: until, conserve: q.Call.Conserve, limits: d.limits[:0]}
	for i, charge := range q.Call.Charges {
		v := limitResult{*charge.Limit, charge, q.Results[i]}
		v.charge.Limit = nil
		d.limits = append(d.limits, v)
	}
}

// IsStable reports whether r, the result of c, may be part of a cached denial. Concurrency slots
// and held units can be freed at any time, and an extending cooldown must see every attempt.
func IsStable(c *limiter.Charge, r *limiter.Result) bool {
	return !r.Contended && !c.Extend && c.Limit.Algorithm != limiter.Concurrency
}

// denialTTL returns how long the reply to q may be cached, or 0 if it may not.
func denialTTL(q *Question) time.Duration {
	life := MaxDenialTTL
	denied := false
	for i := range q.Results {
		r := &q.Results[i]
		switch {
		case r.Source != limiter.SourceOwner || !IsStable(&q.Call.Charges[i], r):
			return 0
		case r.Allowed:
			continue
		case r.RetryAfter != limiter.Never:
			life = min(life, r.RetryAfter)
		}
		denied = true
	}
	if !denied {
		return 0
	}
	return life
}

// DeniedFor returns how much longer the denial of subject is cached, or 0 if there is none.
func (c *Cache) DeniedFor(subject limiter.Subject, now int64) time.Duration {
	k := c.find(subject)
	if k == nil {
		return 0
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return time.Duration(max(k.denial.until-now, 0))
}

// repeat fills q.Results and returns true if d implies that the owner would deny q.
func (d *denial) repeat(q *Question) bool {
	if q.At >= d.until || len(d.limits) != len(q.Call.Charges) || d.conserve != q.Call.Conserve {
		return false
	}
	for i := range d.limits {
		r, ok := d.limits[i].resultFor(&q.Call.Charges[i])
		if !ok {
			return false
		}
		q.Results[i] = aged(r, q.At-d.received, limiter.SourceDeniedCache)
	}
	return true
}

// resultFor derives the result for charge c from the cached one. For a higher cost, ok is true
// only if the wait can be computed, because a caller that waits that long must be admitted.
func (v *limitResult) resultFor(c *limiter.Charge) (r limiter.Result, ok bool) {
	r = v.result
	more := c.Cost - v.charge.Cost
	switch {
	case more < 0 || c.Tag != v.charge.Tag || c.Cooldown != v.charge.Cooldown || c.Extend || *c.Limit != v.limit,
		c.CooldownOnly != v.charge.CooldownOnly || c.Escalation != v.charge.Escalation:
		return r, false
	case more == 0 || r.RetryAfter == limiter.Never:
		return r, true
	case r.Allowed:
		return r, c.Cost <= r.Remaining
	case c.Cost > v.limit.Capacity() && !v.limit.Soft:
		r.RetryAfter = limiter.Never
		return r, true
	case c.Cooldown > 0 || r.Cooling:
		return r, false
	case v.limit.Algorithm.Properties().Bucket:
		more = c.Cost - max(v.charge.Cost, 1) // a cost of 0 waits as long as one of 1
		r.RetryAfter += min(v.limit.RefillTime(more), math.MaxInt64-r.RetryAfter)
		return r, true
	}
	return r, v.limit.Algorithm.Windowed()
}

// aged returns r with the given source, as it stands the given nanoseconds later.
func aged(r limiter.Result, by int64, source limiter.Source) limiter.Result {
	r = r.Aged(time.Duration(by))
	r.Source = source
	return r
}
