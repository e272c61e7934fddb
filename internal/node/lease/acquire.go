package lease

import (
	"context"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Acquire implements murmurate.Node.Acquire. waiting is set for a caller that waits and
// retries, so that a denial starts no cooldown.
func (k *Keeper) Acquire(ctx context.Context, r *policy.Request, waiting bool) (policy.Lease, policy.Decision, error) {
	h, d, err := k.acquire(ctx, r, waiting)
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
		k.releaseSoon(h)
		return policy.Grant{}, &policy.InputError{Field: "policy", Detail: "has too many concurrency limits, together with others that apply, to be named by one token"}
	}
	return g, err
}

// acquire decides r, and returns the slots of its lease, or nil if it was not admitted.
func (k *Keeper) acquire(ctx context.Context, r *policy.Request, waiting bool) (*holding, policy.Decision, error) {
	a, d, err := k.engine.Acquire(ctx, *r, waiting)
	defer a.Recycle()
	held, unwanted := k.sortSlots(&a, d.Allowed, r.ID != "")
	if len(unwanted) > 0 {
		k.releaseSoon(&holding{id: a.Lease, ttl: a.TTL, renewed: a.Sent, parts: unwanted})
	}
	if !d.Allowed {
		return nil, d, err
	}
	return &holding{id: a.Lease, ttl: a.TTL, renewed: a.Sent, parts: held}, d, err
}

// sortSlots returns the slots that the lease holds, and those to release: the slots of a
// request that was denied after all, and any that an owner may have granted without answering.
// A request with an ID releases nothing, because a retry may hold the same lease by now.
func (k *Keeper) sortSlots(a *decide.Acquisition, allowed, hasID bool) (held, unwanted []leasePart) {
	for i := range a.Asks {
		ask := &a.Asks[i]
		p, ok := partOf(a.Plan(i), ask.Call)
		if !ok || !ask.Taken {
			continue
		}
		admitted := ask.Admitted()
		if ask.Err != nil {
			if !decide.NotCharged(ask.Err) && !hasID {
				unwanted = append(unwanted, p)
			}
			if ask.Results[0].Source != limiter.SourceShare {
				continue // admitted without counting, or not at all
			}
			p.share = k.name
		}
		switch {
		case admitted && allowed:
			held = append(held, p)
		case hasID:
		case admitted || ask.Err == nil:
			unwanted = append(unwanted, p)
		}
	}
	return held, unwanted
}
