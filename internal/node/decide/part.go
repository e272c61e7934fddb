package decide

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// part is one policy's part of a check: the call to its key's owner, and the answer.
//
// Invariants, if counts is set:
//
//   - results has one element for each charge of call.
//   - call.Stamp is nil or points to stamp, so a stamped part must not be copied.
//   - shared is nil, except while the failure mode decides the call.
type part struct {
	applied *policy.Applied
	// fingerprint is the subject that operators see. The counters are stored under subject, which may be
	// derived from it. findSubjects sets both.
	fingerprint, subject limiter.Subject
	// err is why the owner did not decide the call. The results are then the failure mode's.
	err error
	// cause classifies err for users. It is zero if the caller has gone away, or the node has closed.
	cause limiter.Cause
	// cancelled is set if the caller had gone away when the call failed.
	cancelled bool
	// lookup is set if the call only reads counters for an operator, who sees its failure in the answer.
	lookup bool
	// taken is set if a durable call was charged as one of several, even if that was then undone.
	taken bool
	// shared is set while the failure mode decides the call as one of several.
	shared *durableshare.Request
	// counts is false for a blocked, exempt or unlimited key, and for a ban that covers the request.
	// Such a part makes no call, and the fields below are not valid, except the results of a ban.
	counts bool

	call    limiter.Call
	results []limiter.Result
	mode    policy.Unreachable
	stamp   limiter.Stamp // the memory of call.Stamp
}

// newPart returns a part that runs op on the counters of subject, outside any check.
func newPart(op limiter.Op, a *policy.Applied, subject limiter.Subject) *part {
	p := &part{applied: a, counts: true}
	p.setCall(&check{action: action{op: op}}, new(policy.Request), subject)
	return p
}

// setCall builds the call that applies c's action to the counters of subject. It reuses the
// memory of the previous call.
func (p *part) setCall(c *check, r *policy.Request, subject limiter.Subject) {
	charges := p.applied.Charges(p.call.Charges[:0])
	if c.payLater {
		for i := range charges {
			if charges[i].Limit.Algorithm != limiter.Concurrency {
				charges[i].Cost = 0
			}
		}
	}

	call := &p.call
	*call = limiter.Call{}
	call.Op = c.op
	call.Subject = subject
	call.Charges = charges
	call.ID = c.id
	call.Patient = c.waiting != doesNotWait
	call.Conserve = conserves(p.applied, r)

	// The owner needs the receipt to record a charge under it, or to give a repeated ID the same one.
	if c.receipt != nil && (c.chargesNow() || c.id != limiter.CallID{}) {
		call.Receipt = c.receipt.ID
	}
	if c.payLater && r.Peek && r.ID == "" {
		call.Patient = true // it stands for a peek, which starts no cooldown
	}
	if c.op == limiter.Pause {
		call.TTL = r.TTL
	}

	p.mode = failureMode(p.applied, r)
	if p.mode == policy.Local && p.applied.Plan.Durable() {
		p.mode = durableDefault(call)
	}
	// A caller that has chosen to allow or deny must get that, and not the answer of pooled shares.
	call.Unpooled = p.mode == policy.Allow || p.mode == policy.Deny

	p.results = append(p.results[:0], make([]limiter.Result, len(charges))...)
}

// buildDecision sets d to the decision of p's policy. It reuses d.Limits if it can.
func (p *part) buildDecision(d *policy.Decision) {
	a := p.applied
	if !p.counts {
		if a.CooldownOnly {
			a.Plan.DecideInto(d, a.Cost, p.results)
			if d.Source == limiter.SourceFailClosed {
				d.OnUnreachable = policy.Deny // see refuseCovered
			}
			d.Cause = causeOf(p.cause, d.Source)
		} else {
			*d, _ = a.Uncounted()
		}
		a.AdjustWaits(d, time.Now)
		return
	}

	a.Plan.DecideInto(d, a.Cost, p.results)
	a.AdjustWaits(d, time.Now)
	if costs := a.LimitCosts(); costs != nil {
		// d shows the numbers of the limit that is closest to denying, so it shows that limit's cost too.
		d.Cost = costs[d.Closest()].Units
		setAmounts(d, p.results, func(i int) int64 { return costs[i].Units })

		// A call that costs no money treats a budget as soft. The decision says so too, which keeps that
		// budget out of the response's headers.
		for i := range d.Limits {
			d.Limits[i].Soft = p.call.Charges[i].Limit.Soft
		}
	}

	d.Cause = causeOf(p.cause, d.Source)
	d.OnUnreachable = p.mode
	if p.usesDurableShare() && p.results[0].Source == limiter.SourceFailClosed {
		d.OnUnreachable = policy.Deny // the share could not decide either
	}
}

// causeOf returns the cause of a result from source. failure is the cause of its call's error, or zero.
func causeOf(failure limiter.Cause, source limiter.Source) limiter.Cause {
	if failure == 0 && source == limiter.SourceShare {
		// The router has no error if a member without a majority has answered, or has had the share decide.
		return limiter.CauseOwnerUnreachable
	}
	return failure
}

// crossed reports whether p's call has crossed a threshold.
func (p *part) crossed() bool {
	for i := range p.results {
		if p.results[i].Crossed != 0 {
			return true
		}
	}
	return false
}

// allSoft reports whether no limit of p's call can deny it.
func (p *part) allSoft() bool {
	return !slices.ContainsFunc(p.call.Charges, func(c limiter.Charge) bool { return !c.Limit.Soft })
}

// usesDurableShare reports whether p's failure mode is this node's share of a durable limit.
func (p *part) usesDurableShare() bool {
	return p.mode == policy.Share && cluster.Durable(&p.call)
}

// isSharedWithOwners reports whether the durable share has admitted p for good, while owners have
// charged other durable policies of its request. Those charges must stay too.
func (p *part) isSharedWithOwners() bool {
	return p.call.Stamp != nil && p.stamp.Intent.Calls != "" && p.results[0].Source == limiter.SourceShare
}

// setResults gives every limit the same result.
func (p *part) setResults(r limiter.Result) {
	for i := range p.results {
		r.Limit = p.call.Charges[i].Limit.Count
		p.results[i] = r
	}
}
