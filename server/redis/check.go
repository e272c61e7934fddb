package redis

import (
	"errors"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// maxGroup bounds the checks that are decided together, and with it the search for a repeated key.
const maxGroup = 64

// checks are the MURMURATE.CHECK commands of a batch. They are decided in groups, so that a
// pipeline waits for other nodes once rather than for each command.
type checks struct {
	requests []policy.Request
	answered int // of requests
	// outcomes are those of the latest group, and unanswered is their tail.
	outcomes, unanswered []policy.Outcome
}

func (c *checks) reset() {
	clear(c.requests)
	c.requests = c.requests[:0]
	c.answered = 0
}

// next returns the first request that has not been answered, with its outcome.
func (c *checks) next(s *Server) (*policy.Request, *policy.Outcome) {
	rest := c.requests[c.answered:]
	if len(c.unanswered) == 0 {
		c.outcomes = s.options.CheckAll(s.ctx, c.outcomes, firstGroup(rest))
		c.unanswered = c.outcomes
	}
	outcome := &c.unanswered[0]
	c.answered++
	c.unanswered = c.unanswered[1:]
	return &rest[0], outcome
}

// firstGroup returns the requests before the first repeated key, because a group has no order.
func firstGroup(rs []policy.Request) []policy.Request {
	rs = rs[:min(len(rs), maxGroup)]
	for i := range rs {
		for j := range i {
			if rs[j].Key == rs[i].Key {
				return rs[:i]
			}
		}
	}
	return rs
}

// check handles MURMURATE.CHECK policy key [cost].
func check(b *batch, args []string) protocol.Failure {
	if len(args) > 4 {
		return protocol.ErrArity(b.command.name)
	}
	r := policy.Request{Policy: strings.Clone(args[1]), Key: strings.Clone(args[2]), Scope: b.conn.caller.Scope}
	if len(args) == 4 {
		cost, ok := protocol.ParseInt(args[3])
		if !ok || cost < 0 {
			return "ERR cost: must be an integer, 0 or more"
		}
		r.Cost = max(cost, 1)
		r.Peek = cost == 0
	}
	b.checks.requests = append(b.checks.requests, r)
	b.later(byPolicy)
	return ""
}

func (b *batch) writeCheck() protocol.Failure {
	b.pass.Release() // the check may wait in the queue
	r, outcome := b.checks.next(b.conn.server)
	// After any other error, d is the decision of the policy's failure mode.
	d := &outcome.Decision
	err := outcome.Err
	if errors.Is(err, policy.ErrInput) {
		return protocol.Failure("ERR " + err.Error())
	}
	limited := int64(0)
	retry := int64(-1)
	delay := int64(0)
	switch {
	case !d.Allowed:
		limited = 1
		if d.RetryAfter != limiter.Never {
			retry = roundUp(d.RetryAfter, time.Second)
		}
	case !r.Peek:
		delay = roundUp(d.Delay, time.Millisecond)
	}
	b.out.Integers(limited, capacity(d), d.Remaining, retry, roundUp(d.ResetAfter, time.Second), delay)
	return ""
}

// capacity returns that of the limit closest to denying, which the top of d describes.
func capacity(d *policy.Decision) int64 {
	var closest *policy.LimitResult
	for i := range d.Limits {
		if l := &d.Limits[i]; closest == nil || policy.Closer(&l.Result, &closest.Result) {
			closest = l
		}
	}
	if closest == nil {
		return d.Limit
	}
	return closest.Capacity
}

func roundUp(d, unit time.Duration) int64 {
	if d <= 0 {
		return 0
	}
	return int64((d-1)/unit + 1)
}
