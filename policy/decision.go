package policy

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Decision is the answer to one [Request] across all its limits. The embedded Result is
// that of the limit closest to denying (see [Closer]), except that Allowed reports
// whether the request may proceed and Source is the weakest among the limits.
type Decision struct {
	limiter.Result
	// Policy is the policy that applied, or the name of the inline limit.
	Policy string
	// Cost is the number of units requested.
	Cost int64
	// Shadow is set if the policy is in shadow mode. Allowed is then true, and RetryAfter
	// and Delay are 0, regardless of Limits.
	Shadow bool
	// OnUnreachable is the failure mode that was in force.
	OnUnreachable Unreachable
	// Cause is why the key's owner has not decided, if a share or a failure mode has. It is zero if the
	// caller had gone away, or the node or client was closed.
	Cause limiter.Cause
	// DenyStatus is the HTTP status of a denial; see [Policy.DenyStatus]. 0 means
	// DefaultDenyStatus.
	DenyStatus int
	// Limits holds the result of each limit, in configured order.
	Limits []LimitResult
	// Receipt is used to settle the request's actual cost later. It is empty if the
	// request asked for none or was denied.
	Receipt string
	// CacheFor is for how long the caller may answer the same request with this denial, counted from
	// when it asked. It is at most a second, and 0 unless the request has CachesDenials.
	CacheFor time.Duration
}

// LimitResult is the result of one limit in a [Decision].
type LimitResult struct {
	limiter.Result
	// Name is policy/limit, or the policy's name for its unnamed limit.
	Name string
	// Capacity is the number of units available when none is used; see
	// [limiter.Limit.Capacity].
	Capacity int64
	// Window is the limit's period, or 0 for a concurrency or lifetime limit.
	Window time.Duration
	// Algorithm is how the limit counts.
	Algorithm limiter.Algorithm
	// Unit is what it counts.
	Unit limiter.Unit
	// Shadow is set if the limit's policy is in shadow mode.
	Shadow bool
	// Soft is set if the limit counts beyond its count instead of denying; see Excess.
	Soft bool
	// Lifetime is set if the limit never resets. Once it has usage, ResetAfter is [limiter.Never].
	Lifetime bool
	// Zone is the time zone of the limit's calendar windows. Nil means UTC.
	Zone *time.Location
	// Details is nil unless the unit is money or a label, the call crossed a threshold, or spill_to
	// links the limit with another.
	Details *LimitDetails

	limit *limiter.Limit // nil: not known
}

// Definition returns the limit that l is the result of. ok is false if that is not known.
func (l *LimitResult) Definition() (limit limiter.Limit, ok bool) {
	if l.limit == nil {
		return limiter.Limit{}, false
	}
	return *l.limit, true
}

// Resets returns the end of the window that contains now. For an unused counter it is
// computed from the calendar or the period. ok is false if the limit has no windows, or
// if its window starts only with the next request.
func (l *LimitResult) Resets(now time.Time) (at time.Time, ok bool) {
	switch {
	case !l.Algorithm.Windowed(), l.Lifetime:
	case l.ResetAfter > 0:
		return now.Add(l.ResetAfter), true
	case l.Aligned():
		return now.Add(l.limit.WindowEnd(limiter.At(now.UnixNano()))), true
	}
	return time.Time{}, false
}

// Aligned reports whether l's windows are aligned to the clock or the calendar, rather
// than to the first request.
func (l *LimitResult) Aligned() bool {
	return l.Algorithm.Windowed() && !l.Lifetime && l.limit != nil && l.limit.Align != limiter.AlignFirst
}

// Paused reports whether the limit has room, and denies because its key is paused.
func (l *LimitResult) Paused() bool { return l.Cooling && (l.Remaining > 0 || l.Soft) }

// Used returns the number of units in use, at most Capacity; Excess holds the rest. ok is
// false if the usage is unknown: the key's own counter was not read, or the key is
// blocked or in a cooldown.
func (l *LimitResult) Used() (units int64, ok bool) {
	blocked := l.Remaining == 0 && l.ResetAfter == 0 && l.Capacity > 0
	if !l.Source.Whole() || (l.Cooling && !l.Paused()) || blocked {
		return 0, false
	}
	return max(l.Capacity-l.Remaining, 0), true
}

// Outcome is the result of one [Request] in a batch.
type Outcome struct {
	// Decision is empty if Err is an ErrInput, and valid with any other error.
	Decision Decision
	// Err is the error that a single check would have returned.
	Err error
}

// DeniedBy returns the names of the limits that denied, in configured order. If the
// request was denied, it omits shadow limits, which did not cause the denial.
func (d *Decision) DeniedBy() []string {
	var names []string
	for i := range d.Limits {
		if d.denied(&d.Limits[i]) {
			names = append(names, d.Limits[i].Name)
		}
	}
	return names
}

// Denied reports whether any limit denied. In shadow mode it can be true while Allowed is
// true.
func (d *Decision) Denied() bool {
	for i := range d.Limits {
		if d.denied(&d.Limits[i]) {
			return true
		}
	}
	return false
}

// denied reports whether l counts as denying. A shadow limit does only if d is allowed.
func (d *Decision) denied(l *LimitResult) bool { return !l.Allowed && (d.Allowed || !l.Shadow) }

// Decide folds the results of one call, in the order of [Plan.Charges], into
// a Decision. cost is as given to Charges.
func (p *Plan) Decide(cost int64, results []limiter.Result) (d Decision) {
	p.DecideInto(&d, cost, results)
	return d
}

// DecideInto is like [Plan.Decide], but overwrites d and reuses d.Limits if it is large
// enough.
func (p *Plan) DecideInto(d *Decision, cost int64, results []limiter.Result) {
	limits := d.Limits
	if cap(limits) < len(results) {
		limits = make([]LimitResult, len(results))
	}
	if cost == 0 {
		cost = p.policy.defaultCost()
	}
	// The fields are set in place, because copying composite literals measurably slows a check.
	// summarize sets d.Result.
	d.Policy = p.policy.Name
	d.Cost = cost
	d.Shadow = p.policy.Shadow
	d.Receipt = ""
	d.CacheFor = 0
	d.OnUnreachable = p.policy.OnUnreachable
	d.Cause = 0
	d.DenyStatus = p.policy.DenyStatus
	d.Limits = limits[:len(results)]
	for i := range results {
		l := &p.policy.Limits[i]
		r := &d.Limits[i]
		r.Result = results[i]
		r.Name = p.names[i]
		r.Capacity = l.Capacity()
		r.Window = WindowOf(l)
		r.Algorithm = l.Algorithm
		r.Unit = l.Counts()
		r.Zone = l.Zone
		r.limit = l
		r.Shadow = d.Shadow
		r.Soft = l.Soft
		r.Lifetime = false
		r.Details = nil
		if l.Calendar == limiter.Lifetime {
			r.setLifetime()
		}
		if l.UnitName != "" || results[i].Crossed != 0 {
			r.Details = newDetails(l, results[i].Crossed)
		}
	}
	if p.cascades != nil {
		p.poolResults(d.Limits)
	}
	if closest := d.summarize(); d.DenyStatus == 0 && closest.Algorithm == limiter.Quota && closest.Source != limiter.SourceFailClosed && !closest.Paused() {
		d.DenyStatus = QuotaDenyStatus
	}
}

// setLifetime marks l as a lifetime limit. Its waits for the end of the window, which are longer than
// any cooldown, become Never.
func (l *LimitResult) setLifetime() {
	l.Lifetime = true
	for _, wait := range [...]*time.Duration{&l.RetryAfter, &l.NextUnit, &l.ResetAfter} {
		if *wait > limiter.MaxCooldown {
			*wait = limiter.Never
		}
	}
}

// summarize sets d.Result from the limits of one policy, applying shadow mode and the
// longest delay. It returns the limit closest to denying.
func (d *Decision) summarize() (closest *LimitResult) {
	closest = d.takeClosest()
	switch {
	case d.Shadow: // never denies or delays
		d.Allowed = true
		d.RetryAfter = 0
		d.Delay = 0
	case d.Allowed: // the request waits for the slowest limit
		for i := range d.Limits {
			d.Delay = max(d.Delay, d.Limits[i].Delay)
		}
	}
	return closest
}

// Held returns the decision for the slots that a lease holds under the named policy.
// results has one element for each limit in names.
func Held(policyName string, names []string, results []limiter.Result) Decision {
	d := Decision{Policy: policyName, Cost: 1, Limits: make([]LimitResult, len(results))}
	for i := range results {
		d.Limits[i] = LimitResult{Result: results[i], Name: names[i], Algorithm: limiter.Concurrency, Unit: limiter.ConcurrentRequests}
	}
	d.takeClosest()
	return d
}

// takeClosest sets d.Result to that of the limit closest to denying, with the weakest
// Source of all limits, and returns that limit.
func (d *Decision) takeClosest() (closest *LimitResult) {
	closest = &d.Limits[d.Closest()]
	d.Result = closest.Result
	if closest.Details != nil {
		d.Result, _ = closest.Combined()
	}
	for i := range d.Limits {
		d.Source = max(d.Source, d.Limits[i].Source)
	}
	return closest
}

// Closest returns the index in d.Limits of the limit closest to denying; see [Closer]. A soft limit
// that admits is the closest only if all limits are soft.
func (d *Decision) Closest() (closest int) {
	for i := 1; i < len(d.Limits); i++ {
		l := &d.Limits[i]
		other := &d.Limits[closest]
		if l.Details != nil || other.Details != nil {
			return d.closestCombined()
		}
		if closerOrHarder(&l.Result, &other.Result, l.Soft, other.Soft) {
			closest = i
		}
	}
	return closest
}

// closerOrHarder is Closer, except that of two admissions that of a hard limit is closer.
func closerOrHarder(a, b *limiter.Result, aSoft, bSoft bool) bool {
	if aSoft != bSoft && a.Allowed && b.Allowed {
		return bSoft
	}
	return Closer(a, b)
}

// allSoft reports whether d has limits, and all are soft.
func (d *Decision) allSoft() bool {
	for i := range d.Limits {
		if l := &d.Limits[i]; !l.Soft && !l.details().Pooled {
			return false
		}
	}
	return len(d.Limits) > 0
}

// WindowOf returns the period of l, or 0 for a concurrency or lifetime limit.
func WindowOf(l *limiter.Limit) time.Duration {
	if l.Algorithm == limiter.Concurrency || l.Calendar == limiter.Lifetime {
		return 0
	}
	return l.Period
}

// Closer reports whether a is closer to denying than b. A denial is closer than an
// admission. Of two denials, the one with the longer wait is closer, and [limiter.Never]
// is the longest. Otherwise the one with fewer remaining units is closer.
func Closer(a, b *limiter.Result) bool {
	if a.Allowed != b.Allowed {
		return b.Allowed
	}
	if a.Allowed || a.RetryAfter == b.RetryAfter {
		return a.Remaining < b.Remaining
	}
	return uint64(a.RetryAfter) > uint64(b.RetryAfter) // Never, -1, is the largest
}
