package testcluster

import (
	"errors"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// ErrScriptOver means that a [Scripted] limiter has no answers left.
var ErrScriptOver = errors.New("testcluster: the script is over")

// failureRetryAfter is the RetryAfter of a denial that a node's failure mode decides.
const failureRetryAfter = time.Second

// Answer is a [Limiter]'s response to one request. The zero value is a denial that may be
// retried at once.
type Answer struct {
	// Allowed admits the request.
	Allowed bool
	// Limit and Remaining are reported for every limit of the policy. If Limit is 0, the
	// policy's own count is used; an allowed request with Remaining 0 then reports that whole
	// count as remaining.
	Limit, Remaining int64
	// RetryAfter is how long to wait after a denial, or limiter.Never if no retry can succeed.
	RetryAfter time.Duration
	// ResetAfter is the time until the counter is fully replenished. For an allowed request it
	// is also the time until the next unit is free. If 0, RetryAfter is used.
	ResetAfter time.Duration
	// Delay is how long an allowed request must wait before it proceeds.
	Delay time.Duration
	// Excess is the usage beyond the count, reported for every limit of the policy.
	Excess int64
	// Crossed is a percentage that the request crosses, in each limit that has it in NotifyAt; see
	// [Limiter.WithPolicies]. If 0, it crosses none.
	Crossed int
	// Source is the decision's source. If Err is set, the zero value stands for
	// limiter.SourceFailOpen or limiter.SourceFailClosed.
	Source limiter.Source
	// Err is returned together with the decision.
	Err error
}

// decision builds the decision for a request of the given cost under plan.
func (a *Answer) decision(plan *policy.Plan, cost int64) policy.Decision {
	charges := plan.Charges(nil, cost)
	results := make([]limiter.Result, len(charges))
	for i := range results {
		results[i] = a.result(charges[i].Limit.Count)
		for bit, percent := range charges[i].Limit.NotifyAt {
			if percent != 0 && int(percent) == a.Crossed {
				results[i].Crossed = 1 << bit
			}
		}
	}
	return plan.Decide(cost, results)
}

// result builds the result for one limit with the given count.
func (a *Answer) result(count int64) limiter.Result {
	r := limiter.Result{
		Allowed:    a.Allowed,
		Source:     a.Source,
		Limit:      a.Limit,
		Remaining:  a.Remaining,
		ResetAfter: a.ResetAfter,
		Excess:     a.Excess,
	}
	if r.Limit == 0 {
		r.Limit = count
		if r.Allowed && r.Remaining == 0 && r.Excess == 0 {
			r.Remaining = count
		}
	}
	if r.Allowed {
		r.Delay = a.Delay
	} else {
		r.RetryAfter = a.RetryAfter
	}
	if a.Err != nil {
		if r.Source == limiter.SourceOwner {
			r.Source = limiter.SourceFailClosed
			if r.Allowed {
				r.Source = limiter.SourceFailOpen
			}
		}
		if !r.Allowed && r.RetryAfter == 0 {
			r.RetryAfter = failureRetryAfter
		}
	}
	if r.ResetAfter == 0 {
		r.ResetAfter = max(r.RetryAfter, 0)
	}
	r.NextUnit = r.RetryAfter
	if r.Allowed {
		r.NextUnit = r.ResetAfter
	}
	return r
}
