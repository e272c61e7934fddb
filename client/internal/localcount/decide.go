package localcount

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Decide answers a check or an acquisition. It charges all the applied policies or none.
func (c *Counters) Decide(call *wire.Call, applied []policy.Applied) (reply wire.Reply) {
	c.mu.Lock()
	defer c.mu.Unlock()

	r := &call.Request
	var parts []part
	var estimates []estimate
	admitted := true
	for i := range applied {
		a := &applied[i]
		p := c.newPart(r, a)
		if a.CooldownOnly {
			if !c.run(&p, limiter.Peek) && !p.plan.Policy().Shadow {
				reply.Decision = combine([]part{p})
				return reply
			}
			continue
		}

		if r.Receipt {
			c.refundEnclosingLocked(r, p.call.Subject)
			estimates = append(estimates, newEstimate(r, a, &p))
		}
		due := unitsDue(r, &p)
		if policy.AllPaid(due) {
			continue
		}
		p = c.newPart(r, new(a.WithUnits(due)))
		if !c.run(&p, limiter.Peek) && !p.plan.Policy().Shadow {
			admitted = false
		}
		parts = append(parts, p)
	}

	if admitted {
		return c.admitLocked(call, parts, estimates)
	}
	for i := range parts {
		if p := &parts[i]; !p.admits() && !r.Peek {
			c.run(p, limiter.Take) // unlike a peek, this starts the cooldown
		}
	}
	reply.Decision = combine(parts)
	return reply
}

// admitLocked charges a request that has passed a peek at each of its parts.
func (c *Counters) admitLocked(call *wire.Call, parts []part, estimates []estimate) (reply wire.Reply) {
	r := &call.Request
	var receipt limiter.ReceiptID
	if r.Receipt {
		receipt = token.RandomID[limiter.ReceiptID]()
	}
	var slots []part
	for i := range parts {
		p := &parts[i]
		if !r.Peek {
			p.call.Receipt = receipt
		}
		switch {
		case call.Op != wire.Check && p.plan.Concurrency():
			slots = append(slots, c.acquire(r, p)...)
		case !r.Peek:
			c.run(p, limiter.Take)
		}
	}

	reply.Decision = combine(parts)
	if !reply.Decision.Allowed { // the table had no room for a slot
		c.runAll(slots, limiter.Release)
		return reply
	}
	if len(slots) > 0 {
		reply.Token = c.issueLocked(&ticket{slots: slots})
		reply.TTL = slices.MinFunc(slots, func(a, b part) int { return cmp.Compare(a.call.TTL, b.call.TTL) }).call.TTL
	}
	if r.Receipt {
		reply.Decision.Receipt = c.issueLocked(&ticket{receipt: receipt, estimates: estimates, issued: time.Now()})
	}
	recordCharges(r, parts, reply.Decision.Receipt)
	return reply
}

// acquire charges p and takes its slots. If p admits the request, it returns the part that renews and releases them.
func (c *Counters) acquire(r *policy.Request, p *part) []part {
	held := limiter.Call{Subject: p.call.Subject, Lease: token.RandomID[limiter.LeaseID](), TTL: cmp.Or(r.TTL, limiter.MaxTTL)}
	for i, charge := range p.call.Charges {
		if isSlot(charge) {
			held.Charges = append(held.Charges, charge)
			held.TTL = min(held.TTL, charge.Limit.Period)
		} else if r.Peek {
			p.call.Charges[i].Cost = 0 // the settlement will charge it
		}
	}
	p.call.Lease = held.Lease
	p.call.TTL = held.TTL
	if !c.run(p, limiter.Acquire) {
		return nil
	}
	return []part{{call: held}}
}

// runAll reports whether every part admits op.
func (c *Counters) runAll(parts []part, op limiter.Op) bool {
	all := true
	for i := range parts {
		if !c.run(&parts[i], op) {
			all = false
		}
	}
	return all
}
