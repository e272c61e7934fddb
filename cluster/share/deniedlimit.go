package share

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// maxDeniedLimits bounds the limits that are remembered for one key. One is enough to deny a call.
	maxDeniedLimits = 4
	// driftDivisor shortens a wait by 1/driftDivisor, in case the owner's clock runs faster.
	driftDivisor = 500
	// maxDrift caps that margin, because the nodes keep their clocks together.
	maxDrift = time.Second
)

// deniedLimit is an owner's denial by one limit. Its times are Instant.Mono.
type deniedLimit struct {
	id    limitID
	terms terms
	// A call of cost units or more is denied until retryAt.
	cost, retryAt int64
	// A call of more than remaining units is denied until nextUnitAt.
	remaining, nextUnitAt int64
	cooling               bool
	// pooled is set if the denial came from a pool instead; see [Share.HeardPool].
	pooled bool
}

// limitID tells apart the charges of a key that get separate answers.
type limitID struct {
	tag                       uint64
	cooldownOnly, lowPriority bool
}

func limitIDOf(c *limiter.Charge) limitID {
	return limitID{tag: c.Tag, cooldownOnly: c.CooldownOnly, lowPriority: c.LowPriority}
}

// terms are what an override or a reload can change without changing a limit's tag. A denial says
// nothing about other terms.
type terms struct {
	count, burst int64
	cooldowns    uint64 // a hash of their lengths
	startsAt     time.Duration
	zone         string
	anchor       int
	align        limiter.Align
	soft         bool
}

func termsOf(c *limiter.Charge) terms {
	l := c.Limit
	t := terms{
		count: l.Count, burst: l.Burst, cooldowns: uint64(c.Cooldown),
		startsAt: l.StartsAt, zone: l.Zone.String(), anchor: l.Anchor, align: l.Align, soft: l.Soft,
	}
	if c.Escalation != nil {
		const fnvPrime = 1099511628211
		for _, length := range c.Escalation.Then {
			t.cooldowns = t.cooldowns*fnvPrime + uint64(length)
		}
	}
	return t
}

// newDeniedLimit returns what the denial r of c implies. Its waits count from asked, because the owner
// cannot have decided earlier.
func newDeniedLimit(c *limiter.Charge, r *limiter.Result, asked int64) deniedLimit {
	d := deniedLimit{
		id:         limitIDOf(c),
		terms:      termsOf(c),
		cost:       units(c),
		retryAt:    endOfWait(asked, r.RetryAfter),
		remaining:  min(r.Remaining, units(c)-1),
		nextUnitAt: endOfWait(asked, r.NextUnit),
		cooling:    r.Cooling,
	}
	d.nextUnitAt = min(d.nextUnitAt, d.retryAt)
	if r.Cooling {
		d.remaining = 0 // a pause reports what the counter has left, but denies every cost
	}
	return d
}

// endOfWait returns the earliest time at which an owner's wait can end.
func endOfWait(asked int64, wait time.Duration) int64 {
	if wait == limiter.Never || wait > limiter.MaxPeriod {
		wait = limiter.MaxPeriod
	}
	margin := min(wait/driftDivisor, maxDrift)
	return asked + int64(wait-margin)
}

// wait returns for how long after now the owner would deny c. It is 0 if the owner might admit it.
func (d *deniedLimit) wait(c *limiter.Charge, now int64) time.Duration {
	until := now
	switch {
	case d.terms != termsOf(c):
	case units(c) >= d.cost:
		until = d.retryAt
	case units(c) > d.remaining:
		until = d.nextUnitAt
	}
	return time.Duration(max(until-now, 0))
}

// result returns d as the answer to a call that must wait for so long.
func (d *deniedLimit) result(wait time.Duration) limiter.Result {
	r := limiter.Result{Cooling: d.cooling, Remaining: d.remaining, RetryAfter: wait}
	if d.pooled {
		r.Source = limiter.SourceShare
	}
	return r
}

// outlasts reports whether d still holds although r has admitted c. That is so if c is a smaller call
// that has used what was left.
func (d *deniedLimit) outlasts(c *limiter.Charge, r *limiter.Result, now int64) bool {
	if now >= d.retryAt || d.terms != termsOf(c) {
		return false
	}
	gainedUnits := now < d.nextUnitAt && r.Remaining > d.remaining
	return d.wait(c, now) == 0 && r.Remaining < d.cost && !gainedUnits
}

// indexOf returns the place of c's denial in k.limits, or -1.
func (k *deniedKey) indexOf(c *limiter.Charge) int {
	id := limitIDOf(c)
	return slices.IndexFunc(k.limits, func(d deniedLimit) bool { return d.id == id })
}

// put records d as the denial of c. If k has no room, it replaces the denial that ends first.
func (k *deniedKey) put(c *limiter.Charge, d deniedLimit) {
	switch i := k.indexOf(c); {
	case i >= 0:
		k.limits[i] = d
	case len(k.limits) < maxDeniedLimits:
		k.limits = append(k.limits, d)
	default:
		slices.SortFunc(k.limits, func(a, b deniedLimit) int { return cmp.Compare(a.retryAt, b.retryAt) })
		k.limits[0] = d
	}
}

// ownerDenies reports whether an owner's denial applies to c at now.
func (k *deniedKey) ownerDenies(c *limiter.Charge, now int64) bool {
	i := k.indexOf(c)
	return i >= 0 && !k.limits[i].pooled && k.limits[i].wait(c, now) > 0
}

// forgetPooled removes a pool's denial of c.
func (k *deniedKey) forgetPooled(c *limiter.Charge) {
	if i := k.indexOf(c); i >= 0 && k.limits[i].pooled {
		k.limits = slices.Delete(k.limits, i, i+1)
	}
}
