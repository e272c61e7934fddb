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
	// joint lists the policies of a check that has several. policy is then the first of them.
	joint []*policy.Policy
	via   *member
	// begun and ended are virtual times. If the owner decided the call, it did so between them.
	begun, ended time.Time
	// skew is how far the window clock may have been from those times.
	skew time.Duration
	// boundedPeriod and exactPeriod identify the periods that contain the whole call, or are 0.
	// See periods.
	boundedPeriod int
	exactPeriod   int
	// killsBefore is health.kills when the call began.
	killsBefore int
	// void is set if the node was killed, paused or resumed during the call, so that its answer
	// does not count.
	void     bool
	decision policy.Decision
	err      error
}

// counterKey identifies a key of one policy in one cluster. It has one counter for each limit.
type counterKey struct{ label, policy, key string }

func (c *call) counterKey() counterKey {
	return counterKey{c.via.options.Label, c.policy.Name, c.request.Key}
}

func (c *call) policies() []*policy.Policy {
	if c.joint != nil {
		return c.joint
	}
	return []*policy.Policy{c.policy}
}

// cost returns the number of units requested.
func (c *call) cost() int64 { return max(c.request.Cost, 1) }

// skewFor returns the clock error that can affect how l counts the call.
func (c *call) skewFor(l *limiter.Limit) time.Duration {
	if algorithm := l.Algorithm.Properties(); algorithm.Windowed || algorithm.Fades {
		return c.skew
	}
	return 0
}

// callVia makes one call through m and waits for its answer.
func (r *run) callVia(m *member, op limiter.Op, p *policy.Policy, request policy.Request) *call {
	request.Policy = p.Name
	return r.do(&call{op: op, request: request, policy: p, via: m})
}

// do makes the call c, and fills in its answer.
func (r *run) do(c *call) *call {
	node, interruptions, began := r.beginCall(c)
	switch c.op {
	case limiter.Reset:
		c.decision, c.err = node.Reset(context.Background(), c.policy.Name, c.request.Key)
	default:
		c.request.Peek = c.op == limiter.Peek
		c.decision, c.err = node.Check(context.Background(), c.request)
	}
	r.endCall(c, interruptions, began)
	return c
}

// beginCall records that c is about to be made. endCall needs the last two results.
func (r *run) beginCall(c *call) (node *testcluster.Node, interruptions int, began periods) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.begun = time.Now()
	c.killsBefore = r.health.kills
	c.via.busy.Add(1)
	c.via.calls += 1 + 3*len(c.joint) // each policy may be held twice, and confirmed or cancelled
	for _, i := range r.invariantsOf(c) {
		i.beforeCall(c)
	}
	return c.via.node, c.via.interruptions, r.health.periods
}

// endCall records that c has been answered, and checks the invariants.
func (r *run) endCall(c *call, interruptions int, began periods) {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer c.via.busy.Done()
	c.ended = time.Now()
	c.skew = r.health.skew(c.ended)
	c.void = c.via.interruptions != interruptions
	c.exactPeriod = r.health.exactSince(began)
	if began.boundedPeriod == r.health.boundedPeriod {
		c.boundedPeriod = began.boundedPeriod
	}
	r.history.addCall(c)
	for _, i := range r.invariantsOf(c) {
		if err := i.afterCall(c); err != nil {
			r.history.freeze(c)
			r.fail(err)
		}
	}
}
