package hotkey

import (
	"math"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// denialLife bounds how long a denial is remembered, and so how late a reset or a refund
	// is seen that went through another node.
	denialLife = time.Second
	// drift is by which part, 1/drift, the owner's clock may run faster than this one:
	// that of windows is slewed by half as much.
	drift = 500
)

// denial is a call that its owner has denied.
type denial struct {
	// heard is when the answer came. Its waits count from then, so that none is too short.
	heard int64
	// until is when one of the limits may admit the call, at the earliest.
	until    int64
	conserve bool
	limits   []verdict
}

// verdict is what one limit has said.
type verdict struct {
	limit  limiter.Limit
	charge limiter.Charge // without its Limit
	result limiter.Result
}

// remember keeps the answer to q, if it is a denial that only time can change. Any other
// answer makes the last one out of date.
func (c *Cache) remember(q *Question, now int64) {
	life := lasts(q)
	until := q.At + int64(life-life/drift)
	k := c.find(q.Call.Subject)
	if until > now {
		k = c.enter(q.Call.Subject, now)
	}
	if k == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	d := &k.denial
	if d.until = 0; until <= now || q.At <= c.reset.Load() {
		return
	}
	k.need(until)
	*d = denial{heard: now, until: until, conserve: q.Call.Conserve, limits: d.limits[:0]}
	for i, charge := range q.Call.Charges {
		v := verdict{*charge.Limit, charge, q.Results[i]}
		v.charge.Limit = nil
		d.limits = append(d.limits, v)
	}
}

// lasts is how long the answer to q may be repeated; 0 if not at all. Slots and what others
// hold come back at any moment, and a cool-down that attempts extend must hear of them.
func lasts(q *Question) time.Duration {
	life, denied := denialLife, false
	for i := range q.Results {
		r, c := &q.Results[i], &q.Call.Charges[i]
		switch {
		case r.Source != limiter.SourceOwner || r.Contended || c.Extend || c.Limit.Algorithm == limiter.Concurrency:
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

// repeat answers q as the owner would, if that follows from d.
func (d *denial) repeat(q *Question) bool {
	if q.At >= d.until || len(d.limits) != len(q.Call.Charges) || d.conserve != q.Call.Conserve {
		return false
	}
	for i := range d.limits {
		r, follows := d.limits[i].about(&q.Call.Charges[i])
		if !follows {
			return false
		}
		q.Results[i] = aged(r, q.At-d.heard, limiter.SourceDeniedCache)
	}
	return true
}

// about is what the limit would have said to c. Of a greater cost that is known where the
// wait can be worked out: whoever is told one must be admitted after it.
func (v *verdict) about(c *limiter.Charge) (r limiter.Result, follows bool) {
	r = v.result
	more := c.Cost - v.charge.Cost
	switch {
	case more < 0 || c.Tag != v.charge.Tag || c.Cooldown != v.charge.Cooldown || c.Extend || *c.Limit != v.limit:
		return r, false
	case more == 0 || r.RetryAfter == limiter.Never:
		return r, true
	case r.Allowed:
		return r, c.Cost <= r.Remaining
	case c.Cost > v.limit.Capacity():
		r.RetryAfter = limiter.Never
		return r, true
	case c.Cooldown > 0:
		return r, false
	case v.limit.Algorithm == limiter.TokenBucket || v.limit.Algorithm == limiter.LeakyBucket:
		more = c.Cost - max(v.charge.Cost, 1) // a cost of 0 waits as long as one of 1
		r.RetryAfter += min(v.limit.RefillTime(more), math.MaxInt64-r.RetryAfter)
		return r, true
	}
	return r, v.limit.Algorithm == limiter.FixedWindow || v.limit.Algorithm == limiter.Quota
}

// aged is r so many nanoseconds later, told by another source. No wait becomes none.
func aged(r limiter.Result, by int64, source limiter.Source) limiter.Result {
	for _, wait := range [...]*time.Duration{&r.RetryAfter, &r.NextUnit, &r.ResetAfter} {
		if *wait > 0 {
			*wait = max(*wait-time.Duration(max(by, 0)), 1)
		}
	}
	r.Source, r.Lent = source, 0
	return r
}
