package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/node/durableshare/offline"
	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/limiter"
)

// check is one attempt at a purchase. With several policies, its node holds all but the last, takes
// that, and confirms the others.
type check struct {
	attempt
	parts    []*part
	receipt  limiter.ReceiptID
	admitted bool
	// intent is set once all but the last of several parts are held.
	intent limiter.Intent
	// asked is set once a charge was requested. refused is set if a part was not admitted, and denied
	// if an owner has found no room for it.
	asked, refused, denied bool
	// undone is set once a check that was not admitted has its voids on disk, or needs none.
	undone bool
}

// part is one policy's part of a check.
type part struct {
	exchange
	key *key
	// claim is set if the share has admitted the part, at claimedAt.
	claim     *offline.Claim
	claimedAt time.Time
	// held and charged say what the owner has answered.
	held, charged bool
	voided        bool
}

func (n *node) check(p *purchase) {
	now := n.Now().Wall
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
		call := k.call(limiter.Take, p.estimate, limiter.Stamp{Ticket: n.takeTicket(k.subject), CheckedAt: now, FailsClosed: !k.shares})
		call.ID = p.id
		call.Receipt = c.receipt
		c.parts = append(c.parts, &part{exchange: exchange{call: call}, key: k})
	}
	c.hold(0)
}

// hold holds the parts from i on, and then takes the last.
func (c *check) hold(i int) {
	p := c.parts[i]
	if i == len(c.parts)-1 {
		c.take(p)
		return
	}
	p.call.Hold = limiter.HoldID{Lo: c.node.w.rand.Uint64()}
	p.call.Lapse = patience / 2
	c.decide(p, limiter.Hold, c.unlessRefused(func() { c.hold(i + 1) }))
}

func (c *check) take(last *part) {
	if len(c.parts) > 1 {
		var calls []*limiter.Call
		for _, p := range c.parts {
			calls = append(calls, &p.call)
		}
		c.intent = c.node.newIntent(calls)
		last.setIntent(c.intent)
	}
	c.decide(last, limiter.Take, c.unlessRefused(func() { c.confirm(last) }))
}

// confirm sends the confirmations together.
func (c *check) confirm(last *part) {
	in := c.intent
	if last.charged {
		in.Calls = ""
	}
	open := len(c.parts)
	done := func() {
		open--
		if open == 0 {
			c.unlessRefused(c.keep)()
		}
	}
	for _, p := range c.parts {
		if !p.held {
			done()
			continue
		}
		p.call.Receipt = c.receipt
		p.call.Recheck = true
		p.setIntent(in)
		c.decide(p, limiter.Confirm, done)
	}
}

// setIntent replaces the stamp, because earlier tries may still be under way.
func (x *exchange) setIntent(in limiter.Intent) {
	x.call.Stamp = new(*x.call.Stamp)
	x.call.Stamp.Intent = in
}

// decide has the owner or else the share decide a step.
func (c *check) decide(p *part, op limiter.Op, done func()) {
	p.call.Op = op
	charges := op != limiter.Hold
	c.asked = c.asked || charges
	c.node.route(&p.exchange, func() {
		p.doubtful = p.doubtful && charges // a hold lapses by itself
		switch {
		case p.admitted():
			p.held = !charges
			p.charged = charges
			c.noteResults(p)
		case p.err == nil:
			c.refused = true
			c.denied = true
		case p.key.shares:
			c.useShare(p)
		default:
			c.refused = true
		}
		done()
	})
}

func (c *check) unlessRefused(next func()) func() {
	return func() {
		if c.refused {
			c.reject()
		} else {
			next()
		}
	}
}

func (c *check) noteResults(p *part) {
	if p.call.Op == limiter.Take {
		c.receipt = c.receipt.First(&p.results[0])
	}
	if p.results[0].Repeated {
		c.node.w.count("recognized repeat")
	}
}

func (c *check) useShare(p *part) {
	n := c.node
	if len(c.parts) == 1 {
		c.void(p)
	}
	p.results = make([]limiter.Result, len(p.call.Charges))
	p.claim, p.err = n.share.Check(n.Now(), offline.Check{Call: &p.call, Nodes: len(n.config().Members)}, p.results)
	n.traceCall("shares", &p.call, p.results, p.err)
	if p.claim == nil {
		c.refused = true
	} else {
		p.claimedAt = n.w.wall()
		c.noteResults(p)
	}
}

// exposed reports whether an owner may have a charge of the check, and with it the intent.
func (c *check) exposed() bool {
	return slices.ContainsFunc(c.parts, func(p *part) bool { return p.doubtful || p.charged })
}

func (c *check) usesShare() bool {
	return slices.ContainsFunc(c.parts, func(p *part) bool { return p.claim != nil })
}

// keep stores the check's claims in one write, and then admits it.
func (c *check) keep() {
	if !c.usesShare() {
		c.admit()
		return
	}
	var in limiter.Intent
	if c.exposed() {
		in = c.intent
	}
	for _, p := range c.parts {
		if p.claim != nil {
			p.setIntent(in)
			c.node.share.Keep(c.node.Now(), p.claim, &p.call)
		}
	}
	c.node.syncShare(func(err error) {
		c.refused = err != nil
		c.unlessRefused(c.admit)()
	})
}

// void takes back what the owner may have charged, or may yet charge because of the intent.
func (c *check) void(p *part) {
	if !p.voided && c.exposed() {
		p.voided = true
		p.setIntent(c.intent)
		c.node.void(p.call)
	}
}

func (c *check) admit() {
	n := c.node
	n.w.count("admitted check")
	if len(c.parts) > 1 {
		n.w.count("admitted check of several policies")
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

// reject undoes the check.
func (c *check) reject() {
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
	if c.denied {
		n.w.count("denial")
		c.finish(audit.Denied)
	} else {
		c.finish(audit.Unanswered)
	}
}
