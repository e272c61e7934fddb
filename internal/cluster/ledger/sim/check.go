package sim

import (
	"time"

	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/internal/node/durableshare/share"
	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/limiter"
)

// check is one attempt at a purchase. With two policies, its node holds the first, takes the second,
// and confirms the first.
type check struct {
	attempt
	parts    []*part
	receipt  limiter.ReceiptID
	admitted bool
	// undone is set once a check that was not admitted has its voids on disk, or needs none.
	undone bool
}

// part is one policy's part of a check.
type part struct {
	exchange
	key *key
	// claim is set if the share has admitted the part.
	claim *share.Claim
	// held and charged say what the owner has answered, and denied that it has found no room.
	held, charged, denied bool
	// asked is set once a charge was requested, from the owner or the share.
	asked, voided bool
}

func (n *node) check(p *purchase) {
	now := n.now().Wall
	c := &check{attempt: n.newAttempt()}
	p.checks = append(p.checks, c)
	switch {
	case !p.wantsReceipt:
	case p.hasID():
		c.receipt = limiter.ReceiptID{Hi: p.id.Hi, Lo: uint64(time.Unix(0, now).Add(limiter.ReceiptLife).UnixMilli())}
	default:
		c.receipt = limiter.ReceiptID{Hi: n.w.rand.Uint64(), Lo: n.w.rand.Uint64()}
	}
	for _, k := range p.keys {
		call := k.call(limiter.Take, p.estimate, durable.Stamp{Ticket: n.takeTicket(k.subject), CheckedAt: now})
		call.ID = p.id
		call.Receipt = c.receipt
		c.parts = append(c.parts, &part{exchange: exchange{call: call}, key: k})
	}
	first := c.parts[0]
	if len(c.parts) == 1 {
		c.decide(first, limiter.Take, c.admit)
		return
	}
	first.call.Hold = limiter.HoldID{Lo: n.w.rand.Uint64()}
	first.call.Lapse = patience / 2
	c.decide(first, limiter.Hold, func() {
		c.decide(c.parts[1], limiter.Take, func() {
			first.call.Receipt = c.receipt
			first.call.Recheck = true
			c.decide(first, limiter.Confirm, c.admit)
		})
	})
}

// decide has the owner or else the share decide a step. It calls next if that is admitted.
func (c *check) decide(p *part, op limiter.Op, next func()) {
	p.call.Op = op
	charges := op != limiter.Hold
	p.asked = charges
	if p.claim != nil {
		c.keep(next)
		return
	}
	c.node.route(&p.exchange, func() {
		p.doubtful = p.doubtful && charges // a hold lapses by itself
		switch {
		case p.admitted():
			p.held = !charges
			p.charged = charges
			c.noteResults(p)
			next()
		case p.err == nil:
			p.denied = true
			c.reject(true)
		case p.key.shares:
			c.useShare(p, next)
		default:
			c.reject(false)
		}
	})
}

func (c *check) noteResults(p *part) {
	if p.call.Op == limiter.Take {
		c.receipt = c.receipt.First(&p.results[0])
	}
	if p.results[0].Repeated {
		c.node.w.count("recognized repeat")
	}
}

func (c *check) useShare(p *part, next func()) {
	n := c.node
	c.void(p)
	p.results = make([]limiter.Result, len(p.call.Charges))
	p.claim, p.err = n.share.Check(n.now(), share.Check{Call: &p.call, Nodes: len(n.config().Members)}, p.results)
	n.traceCall("shares", &p.call, p.results, p.err)
	switch {
	case p.claim == nil:
		c.reject(false)
	case p.call.Op == limiter.Hold:
		next()
	default:
		c.noteResults(p)
		c.keep(next)
	}
}

// keep stores the check's claims in one write.
func (c *check) keep(next func()) {
	for _, p := range c.parts {
		if p.claim != nil {
			p.asked = true
			c.node.share.Keep(p.claim)
		}
	}
	c.node.syncShare(func(err error) {
		if err != nil {
			c.reject(false)
			return
		}
		next()
	})
}

// void takes back what the owner may have charged.
func (c *check) void(p *part) {
	if !p.voided && (p.doubtful || p.charged) {
		p.voided = true
		c.node.void(p.call)
	}
}

func (c *check) admit() {
	n := c.node
	n.w.count("admitted check")
	if len(c.parts) > 1 {
		n.w.count("admitted check of two policies")
	}
	for _, p := range c.parts {
		if p.claim != nil {
			n.w.count("admission by a share")
			n.share.Admit(p.claim)
		} else {
			n.returnTicket(&p.call)
		}
	}
	c.admitted = true
	c.finish(audit.Acknowledged)
}

// reject undoes the check. denied says that an owner has found no room, so that the caller gives up.
func (c *check) reject(denied bool) {
	n := c.node
	c.undone = true
	for _, p := range c.parts {
		c.void(p)
		if p.claim != nil {
			n.share.Cancel(p.claim)
		}
		if p.held {
			cancel := &exchange{call: p.call}
			cancel.call.Op = limiter.Cancel
			n.route(cancel, func() {})
		}
		if p.voided || p.claim != nil {
			c.undone = false
		} else {
			n.returnTicket(&p.call)
		}
	}
	if !c.undone {
		n.onceShareIsStored(func() { c.undone = true })
	}
	if denied {
		n.w.count("denial")
		c.finish(audit.Denied)
	} else {
		c.finish(audit.Unanswered)
	}
}
