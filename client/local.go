package client

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// localKeys bounds the client's own counters.
const localKeys = 100_000

// ResetLocalCounts clears what the client has counted by itself, and forgets its receipts, concurrency leases and cached denials.
// Call it between tests that share a client and have no node. The nodes' counters stay as they are.
func (c *Client) ResetLocalCounts() {
	c.local.Reset()
	c.denials.end()
}

// countsLocally reports whether the failure mode uses the client's own counters for checks like r.
func (c *Client) countsLocally(r *policy.Request) bool {
	mode := c.options.FailureMode
	return mode == FailLocal || (mode == FailByPolicy && r.Limit != nil)
}

// mayCountLocally reports whether every process may admit the whole of plan's limits.
func mayCountLocally(r *policy.Request, plan *policy.Plan) bool {
	onCut := plan.Policy().OnCut
	if r.OnCut != nil {
		onCut = *r.OnCut
	}
	limits := plan.Policy().Limits
	isBudget := func(l limiter.Limit) bool { return l.Unit == limiter.Money && !l.Soft }
	return onCut != policy.Conserve && !policy.HasHardQuota(limits) && !slices.ContainsFunc(limits, isBudget)
}

// countLocally gives x the reply of the client's own counters.
func (c *Client) countLocally(x *exchange, applied []policy.Applied, cause error) {
	x.sent = time.Now() // a lease lasts from now, not from the attempt that timed out
	if skipped, due := c.localLog.Due(struct{}{}, x.sent); due {
		c.warnedOfLocal.Store(true)
		c.options.Logger.Warn("no rate limiter node answers: counting locally, so each process admits the whole limit",
			"error", cause, "more_since_last_line", skipped)
	}
	x.reply = c.local.Decide(&x.call, applied)
}

// followNode records a node's decision in the client's own counters.
func (c *Client) followNode(r *policy.Request, d *policy.Decision) {
	if !c.countsLocally(r) {
		return
	}
	if c.warnedOfLocal.CompareAndSwap(true, false) {
		c.options.Logger.Info("a rate limiter node answers: no longer counting locally")
	}
	applied, _ := c.applied(r) // none if the outline cannot tell
	for i := range applied {
		a := &applied[i]
		if !a.Exempt && !a.Unlimited && c.mode(r, a.Plan, nil, false) == policy.Local {
			c.local.Follow(r, a, d)
		}
	}
}
