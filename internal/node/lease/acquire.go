package lease

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Acquire implements murmurate.Node.Acquire. patient is set for a caller that waits and
// retries; see limiter.Call.
func (k *Keeper) Acquire(ctx context.Context, r *policy.Request, patient bool) (policy.Lease, policy.Decision, error) {
	h, d, err := k.acquire(ctx, r, patient)
	if h == nil {
		return nil, d, err
	}
	return k.keep(h), d, err
}

// Grant implements murmurate.Node.Grant.
func (k *Keeper) Grant(ctx context.Context, r policy.Request) (policy.Grant, error) {
	h, d, err := k.acquire(ctx, &r, false)
	if h == nil {
		return policy.Grant{Decision: d}, err
	}
	g := policy.Grant{Decision: d, Token: k.tokenOf(h), TTL: h.ttl}
	if len(g.Token) > token.MaxBytes {
		k.giveBack(h)
		return policy.Grant{}, &policy.InputError{Field: "policy", Detail: "has too many concurrency limits, together with others that apply, to be named by one token"}
	}
	return g, err
}

// acquire returns what the lease of r holds, nil if there is none.
func (k *Keeper) acquire(ctx context.Context, r *policy.Request, patient bool) (*holding, policy.Decision, error) {
	began, own := k.engine.Stopwatch(), *r
	own.Peek = false
	applied, err := k.engine.Apply(&own, false)
	if err != nil {
		return nil, policy.Decision{}, err
	}
	ttl, err := leaseTTL(&own, applied)
	if err != nil {
		return nil, policy.Decision{}, err
	}
	j, err := k.engine.PrepareAcquire(ctx, &own, applied, patient, r.Peek && r.Receipt)
	if err != nil {
		return nil, policy.Decision{}, err
	}
	h := &holding{id: token.RandomID[limiter.LeaseID](), ttl: ttl, renewed: time.Now()}
	if id, ok := j.LeaseID(); ok {
		h.id = id
	}
	for _, ask := range j.Asks {
		ask.Call.Lease, ask.Call.TTL = h.id, ttl
	}
	d, err := k.engine.DecideJoint(ctx, &own, applied, j)
	if d.Allowed && k.engine.Abandon(ctx, j) {
		denial := limiter.Result{Source: limiter.SourceFailClosed, RetryAfter: decide.FailClosedRetry}
		d, err = policy.Decision{Policy: d.Policy, Result: denial}, ctx.Err()
	}
	k.engine.ObserveCheck(ctx, began, err)
	k.divide(h, applied, j, d.Allowed)
	if !d.Allowed {
		return nil, d, err
	}
	return h, d, err
}

// divide gives h the slots that it has by j, and back what nobody asked for:
// what was taken for a request that was denied after all, and what an owner may
// have given that did not say so. A request with an ID gives nothing back, because
// a retry may hold the same lease by now. Only a limiter.Refund can tell.
func (k *Keeper) divide(h *holding, applied []policy.Applied, j *decide.Joint, allowed bool) {
	_, shared := j.LeaseID()
	back := &holding{id: h.id, ttl: h.ttl, renewed: h.renewed}
	for i := range j.Asks {
		ask := &j.Asks[i]
		p, ok := partOf(&applied[j.Counted[i]], ask.Call)
		if !ok || !ask.Taken {
			continue
		}
		admitted := ask.Admitted()
		if ask.Err != nil {
			if !decide.NotCharged(ask.Err) && !shared {
				back.parts = append(back.parts, p)
			}
			if ask.Results[0].Source != limiter.SourceShare {
				continue // admitted without counting, or not at all
			}
			p.share = k.name
		}
		switch {
		case admitted && allowed:
			h.parts = append(h.parts, p)
		case shared:
		case admitted || ask.Err == nil:
			back.parts = append(back.parts, p)
		}
	}
	if len(back.parts) > 0 {
		k.giveBack(back)
	}
}

// leaseTTL is the TTL of a lease for r, or why there can be none.
func leaseTTL(r *policy.Request, applied []policy.Applied) (time.Duration, error) {
	if r.TTL != 0 && r.TTL < limiter.MinPeriod {
		return 0, &policy.InputError{Field: "ttl_ms", Detail: fmt.Sprintf("must be at least %v", limiter.MinPeriod)}
	}
	var shortest time.Duration
	for i := range applied {
		p := applied[i].Plan.Policy()
		for j := range p.Limits {
			l := &p.Limits[j]
			if l.Algorithm != limiter.Concurrency {
				continue
			}
			if r.TTL > l.Period {
				return 0, &policy.InputError{Field: "ttl_ms", Detail: fmt.Sprintf("must be at most %d, the ttl of limit %q of policy %q", l.Period.Milliseconds(), l.Name, p.Name)}
			}
			if shortest == 0 || l.Period < shortest {
				shortest = l.Period
			}
		}
	}
	if shortest == 0 && len(applied) > 0 {
		return 0, &policy.InputError{Field: "policy", Detail: fmt.Sprintf(
			"has no concurrency limit, which acquiring needs: ask with a check, or give policy %q a limit with algorithm concurrency", applied[0].Plan.Policy().Name)}
	}
	return cmp.Or(r.TTL, shortest, limiter.DefaultTTL), nil
}
