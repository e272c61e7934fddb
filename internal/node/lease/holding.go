package lease

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// holding describes the slots that one lease holds.
type holding struct {
	id  limiter.LeaseID
	ttl time.Duration
	// renewed is when the last successful acquisition or renewal was sent. The owners start the TTL
	// a moment later. It is zero in a holding from a token.
	renewed time.Time
	parts   []leasePart
}

// leasePart describes a lease's slots under one policy and key.
type leasePart struct {
	policy  string
	subject limiter.Subject
	share   string           // the node whose share granted the slots, or empty if the owner did
	charges []limiter.Charge // the concurrency limits; never empty
	names   []string         // the name of each limit in decisions
}

// errElsewhere is the error of a slot that only another node can renew.
var errElsewhere = errors.New("murmurate: the lease has a slot of another node's share, given while the owner was out of reach")

// partOf returns the slots that call takes. ok is false if it has no concurrency limit.
func partOf(plan *policy.Plan, call *limiter.Call) (p leasePart, ok bool) {
	p = leasePart{policy: plan.Policy().Name, subject: call.Subject}
	for i, c := range call.Charges {
		if c.Limit.Algorithm == limiter.Concurrency {
			p.charges = append(p.charges, c)
			p.names = append(p.names, plan.LimitName(i))
		}
	}
	return p, len(p.charges) > 0
}

// send sends op, a Renew or a Release, to the owner or share that has each part of h. It waits
// as long as a check would, and returns one answer for each part.
func (k *Keeper) send(ctx context.Context, op limiter.Op, h *holding) []route.Ask {
	asks := make([]route.Ask, len(h.parts))
	var routed []route.Ask // the asks that go to owners
	var indexes []int      // the index in asks of each
	for i := range h.parts {
		p := &h.parts[i]
		asks[i] = route.Ask{
			Call:    &limiter.Call{Op: op, Subject: p.subject, Charges: p.charges, Lease: h.id, TTL: h.ttl},
			Results: make([]limiter.Result, len(p.charges)),
		}
		switch p.share {
		case "":
			routed = append(routed, asks[i])
			indexes = append(indexes, i)
		case k.name:
			asks[i].Err = k.share.Do(asks[i].Call, asks[i].Results, false)
		default:
			asks[i].Err = fmt.Errorf("%w: renew it at node %q", errElsewhere, p.share)
		}
	}
	k.engine.DoAll(ctx, time.Time{}, routed, func(int) {}) // no failure mode: the caller retries
	for j, i := range indexes {
		asks[i] = routed[j]
	}
	return asks
}

// renewSlots restarts h's TTL. If a slot has expired, it releases the others and returns
// policy.ErrLapsed. After any other error the outcome is unknown, and the caller should retry.
func (k *Keeper) renewSlots(ctx context.Context, h *holding) ([]route.Ask, error) {
	asked := time.Now()
	asks := k.send(ctx, limiter.Renew, h)
	var unknown error
	for i := range asks {
		switch {
		case asks[i].Err != nil:
			unknown = asks[i].Err
		case !asks[i].Admitted() && h.parts[i].missedOwner(&asks[i]):
			unknown = fmt.Errorf("%w: it cannot decide at present", cluster.ErrUnreachable)
		case !asks[i].Admitted():
			k.releaseSoon(h)
			return asks, policy.ErrLapsed
		}
	}
	if unknown == nil {
		h.renewed = asked
	}
	return asks, unknown
}

// releaseSlots frees the slots of h. After an error some may be occupied still; it
// is errElsewhere only if another try would not free more. retry reports that one might.
func (k *Keeper) releaseSlots(ctx context.Context, h *holding) (retry bool, err error) {
	for i, ask := range k.send(ctx, limiter.Release, h) {
		if ask.Err != nil && (err == nil || errors.Is(err, errElsewhere)) {
			err = ask.Err
		}
		retry = retry || h.parts[i].missedOwner(&ask)
	}
	return retry || (err != nil && !errors.Is(err, errElsewhere)), err
}

// missedOwner reports whether a share has answered for slots that may be at their owner. That
// happens while the owner has no majority, such as just after a stall.
func (p *leasePart) missedOwner(ask *route.Ask) bool {
	return p.share == "" && ask.Err == nil && ask.Results[0].Source == limiter.SourceShare
}

// decision combines the answers to a renewal into one decision.
func (h *holding) decision(asks []route.Ask) policy.Decision {
	all := make([]policy.Decision, len(asks))
	for i := range asks {
		all[i] = policy.Held(h.parts[i].policy, h.parts[i].names, asks[i].Results)
	}
	if len(all) == 0 { // nothing is occupied
		return policy.Decision{Allowed: true, Source: limiter.SourceNone, Cost: 1}
	}
	return policy.Combine(all[0], all[1:]...)
}
