package scenario

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// call is one check, peek or reset that a scenario makes.
type call struct {
	op      limiter.Op
	request policy.Request
	policy  *policy.Policy
	// joint lists all policies of a check by several, of which policy is the first.
	joint []*policy.Policy
	via   *member
	// begun and ended are instants of the virtual clock. The owner, if it
	// decided, did so at some instant from begun to ended.
	begun, ended time.Time
	// skew is how far from those the clock of windows may have been.
	skew time.Duration
	// era is the number of the era that the call fell into as a whole, and 0
	// if there is none.
	era int
	// stretch is the number of the one that the call fell into as a whole, and 0 if
	// there is none.
	stretch int
	// sound is the number of the time for which the cluster was sound, if that was so
	// from begun to ended, and otherwise 0.
	sound int
	// void says that the node that was asked was taken away meanwhile, and
	// its answer with it.
	void     bool
	decision policy.Decision
	err      error
}

// counted is who is limited: what has one counter for each limit.
type counted struct{ label, policy, key string }

func (c *call) counted() counted {
	return counted{c.via.options.Label, c.policy.Name, c.request.Key}
}

func (c *call) policies() []*policy.Policy {
	if c.joint != nil {
		return c.joint
	}
	return []*policy.Policy{c.policy}
}

// cost is the units that the call asks for.
func (c *call) cost() int64 { return max(c.request.Cost, 1) }

// skewFor is how far off the clock may have been by which l has counted the call.
func (c *call) skewFor(l *limiter.Limit) time.Duration {
	switch l.Algorithm {
	case limiter.FixedWindow, limiter.SlidingWindow, limiter.Quota:
		return c.skew
	default:
		return 0
	}
}

// ask makes one call through m and waits for its answer.
func (r *run) ask(m *member, op limiter.Op, p *policy.Policy, request policy.Request) *call {
	request.Policy = p.Name
	return r.do(&call{op: op, request: request, policy: p, via: m})
}

// do makes the call c, and fills in its answer.
func (r *run) do(c *call) *call {
	node, restless, began := r.begin(c)
	switch c.op {
	case limiter.Reset:
		c.decision, c.err = node.Reset(context.Background(), c.policy.Name, c.request.Key)
	default:
		c.request.Peek = c.op == limiter.Peek
		c.decision, c.err = node.Check(context.Background(), c.request)
	}
	r.end(c, restless, began)
	return c
}

// begin notes a call that is about to be made.
func (r *run) begin(c *call) (node *testcluster.Node, restless int, began moment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.begun = time.Now()
	c.via.busy.Add(1)
	c.via.calls += 1 + 3*len(c.joint) // each policy may be held twice, and confirmed or cancelled
	for _, i := range r.invariantsOf(c) {
		i.begun(c)
	}
	return c.via.node, c.via.restless, r.health.moment
}

// end holds a call that was answered against the invariants.
func (r *run) end(c *call, restless int, began moment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer c.via.busy.Done()
	c.ended = time.Now()
	c.skew = r.health.skew(c.ended)
	c.void = c.via.restless != restless
	c.era, c.sound = r.health.through(began)
	if began.stretch == r.health.stretch {
		c.stretch = began.stretch
	}
	for _, i := range r.invariantsOf(c) {
		r.fail(i.decided(c))
	}
}
