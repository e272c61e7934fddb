package decide

import (
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var errNotCompared = limiter.MaybeApplied(fmt.Errorf("%w: this node has not confirmed that its policies keep the cluster's durable counts",
	cluster.ErrUnreachable))

// passGate makes the durable calls of c fail unless Options.Gate lets them pass. It comes after the
// routing, because a check can wait there for the very session by which the node first meets an owner.
func (e *Engine) passGate(c *check) {
	isDecided := func(p *part) bool { return p.call.Stamp != nil && p.err == nil }
	if !slices.ContainsFunc(c.counted, isDecided) || e.options.Gate.Await() {
		return
	}
	for _, p := range c.counted {
		if isDecided(p) {
			p.err = errNotCompared
			p.mode = policy.Deny
			p.setResults(failedClosed)
		}
	}
}
