package testcluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Limiter is a fake *murmurate.Node, for testing code that uses a node through an interface. It
// counts nothing: it returns preset answers and records its calls. Like a node, it rejects
// invalid requests with policy.ErrInput. It is safe for concurrent use.
type Limiter struct {
	answers []Answer
	repeat  bool // answers[0] is returned for every request

	mu          sync.Mutex
	limitScope  *routescope.Scope      // nil until it is needed
	set         *policy.Set            // nil: every policy exists
	generated   map[string]*policy.Set // copies of the built-in policy by name, used while set is nil
	consumed    int                    // number of answers consumed
	calls       []policy.Request
	resets      []policy.Request
	pauses      []Pause
	leases      map[string]*lease     // by token
	admissions  map[string]*admission // by receipt
	settlements []Settlement
}

// Allowing returns a Limiter that admits everything.
func Allowing() *Limiter { return &Limiter{answers: []Answer{{Allowed: true}}, repeat: true} }

// Denying returns a Limiter that denies every request with the given RetryAfter. Pass
// limiter.Never for requests that can never succeed.
func Denying(retryAfter time.Duration) *Limiter {
	return &Limiter{answers: []Answer{{RetryAfter: retryAfter}}, repeat: true}
}

// Scripted returns a Limiter that gives the answers in order, one per request. A peek returns
// the next answer without consuming it. Once the answers are used up, requests are denied with
// an error that wraps [ErrScriptOver].
func Scripted(answers ...Answer) *Limiter { return &Limiter{answers: slices.Clone(answers)} }

// WithPolicies restricts l to the policies in set, and returns l. By default every policy name
// is accepted, and stands for a copy of the built-in policy.
func (l *Limiter) WithPolicies(set *policy.Set) *Limiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.set = set
	return l
}

// Calls returns the valid requests so far, in order. It includes peeks and each attempt of a
// wait.
func (l *Limiter) Calls() []policy.Request {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.calls)
}

// Resets returns the policies and keys of all resets so far.
func (l *Limiter) Resets() []policy.Request {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.resets)
}

// Policies returns the set passed to [Limiter.WithPolicies], or else a set with only the
// built-in policy.
func (l *Limiter) Policies() *policy.Set {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.set != nil {
		return l.set
	}
	set, _ := policy.NewSet() // the built-in policy is valid
	return set
}

// Check records r and returns the next answer.
func (l *Limiter) Check(_ context.Context, r policy.Request) (policy.Decision, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	plan, err := l.resolve(&r)
	if err != nil {
		return policy.Decision{}, err
	}
	l.calls = append(l.calls, r)
	a := l.next(&r)
	d := a.decision(plan, r.Cost)
	if r.Receipt && d.Allowed {
		d.Receipt = l.newReceipt(r, d)
	}
	return d, a.Err
}

// CheckAll calls [Limiter.Check] for each request.
func (l *Limiter) CheckAll(ctx context.Context, rs []policy.Request) []policy.Outcome {
	outcomes := make([]policy.Outcome, len(rs))
	for i := range rs {
		outcomes[i].Decision, outcomes[i].Err = l.Check(ctx, rs[i])
	}
	return outcomes
}

// Allow is shorthand for [Limiter.Check] with a policy and a key.
func (l *Limiter) Allow(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return l.Check(ctx, policy.Request{Policy: policyName, Key: key})
}

// AllowN is like [Limiter.Allow] with a cost of units. If units is 0, it peeks with a cost of 1.
func (l *Limiter) AllowN(ctx context.Context, policyName, key string, units int64) (policy.Decision, error) {
	return policy.DecideUnits(ctx, l.Check, policy.Request{Policy: policyName, Key: key}, units)
}

// Peek returns the next answer without consuming it.
func (l *Limiter) Peek(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return l.Check(ctx, policy.Request{Policy: policyName, Key: key, Peek: true})
}

// Take is shorthand for [Limiter.Check] with a key and a limit.
func (l *Limiter) Take(ctx context.Context, key string, limit limiter.Limit) (policy.Decision, error) {
	return l.Check(ctx, policy.Request{Key: key, Limit: &limit})
}

// Reset records the call and returns the decision for an unused counter. It consumes no answer.
func (l *Limiter) Reset(_ context.Context, policyName, key string) (policy.Decision, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := policy.Request{Policy: policyName, Key: key}
	plan, err := l.lookUp(r)
	if err != nil {
		return policy.Decision{}, err
	}
	l.resets = append(l.resets, r)
	unused := Answer{Allowed: true}
	return unused.decision(plan, 0), nil
}

// lookUp is resolve for a request that only selects counters, and so needs no price.
func (l *Limiter) lookUp(r policy.Request) (*policy.Plan, error) {
	if l.set != nil {
		return firstPlan(l.set, &r, policy.MatchOptions{Lookup: true})
	}
	return l.resolve(&r)
}

// resolve validates r as a node does, and returns its plan. The caller holds l.mu.
func (l *Limiter) resolve(r *policy.Request) (*policy.Plan, error) {
	if l.set != nil {
		return firstPlan(l.set, r, policy.MatchOptions{})
	}
	if l.generated[r.Policy] == nil {
		made := policy.Default()
		if r.Policy != "" {
			made.Name = r.Policy
		}
		set, err := policy.NewSet(made)
		if err != nil {
			return nil, err
		}
		if l.generated == nil {
			l.generated = make(map[string]*policy.Set)
		}
		l.generated[r.Policy] = set
	}
	if err := r.Validate(); err != nil {
		return nil, err
	}
	plain := *r
	plain.Costs = nil // a generated policy accepts any named cost
	return firstPlan(l.generated[r.Policy], &plain, policy.MatchOptions{})
}

// firstPlan returns the plan of the first policy in set that applies to r. It returns an error
// if none applies.
func firstPlan(set *policy.Set, r *policy.Request, o policy.MatchOptions) (*policy.Plan, error) {
	found, err := set.Apply(nil, r, o)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, &policy.InputError{Field: "attributes", Detail: "match no policy of this double"}
	}
	counting := slices.IndexFunc(found, func(a policy.Applied) bool { return !a.CooldownOnly })
	return found[max(counting, 0)].Plan, nil
}

// next returns the answer to r, and consumes it unless r is a peek. The caller holds l.mu.
func (l *Limiter) next(r *policy.Request) Answer {
	switch {
	case l.repeat:
		return l.answers[0]
	case l.consumed == len(l.answers):
		return Answer{Err: fmt.Errorf("%w: it had %d answers, and is asked about key %q once more", ErrScriptOver, len(l.answers), r.Key)}
	}
	a := l.answers[l.consumed]
	if !r.Peek {
		l.consumed++
	}
	return a
}

// LimitScope returns what the one-line limits of this limiter have in common. It is for package httpapi.
func (l *Limiter) LimitScope() *routescope.Scope {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limitScope == nil {
		l.limitScope = routescope.New()
	}
	return l.limitScope
}
