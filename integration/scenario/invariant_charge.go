package scenario

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// chargedOnce checks part of I4: a check is charged at most once, by at most one owner, and not
// if it was denied. So a counter's usage never exceeds the cost of the admitted calls plus that
// of the unanswered ones. A call in flight when a node is killed can count twice.
type chargedOnce struct {
	noChecks
	run   *run
	calls map[counterKey][]*span // the calls that may have been charged, in start order
	open  map[*call]*span
	// shared is set once shares have admitted something.
	shared bool
}

func (i *chargedOnce) beforeCall(c *call) {
	if c.op != limiter.Take {
		return
	}
	if i.calls == nil {
		i.calls = make(map[counterKey][]*span)
		i.open = make(map[*call]*span)
	}
	s := &span{begun: c.begun.UnixNano(), ended: math.MaxInt64, cost: c.cost()}
	i.calls[c.counterKey()] = append(i.calls[c.counterKey()], s)
	i.open[c] = s
}

func (i *chargedOnce) afterCall(c *call) error {
	if s := i.open[c]; s != nil {
		delete(i.open, c)
		maybeResent := c.killsBefore != i.run.health.kills && c.policy.OnCut != policy.Conserve
		switch {
		case c.err != nil || c.void: // it may still reach the owner after a cut heals
			s.cost *= 2 // and if a share admitted it, that usage is charged too
		case maybeResent: // the killed owner may have copied its charge to the standby
			s.cost *= 2
			s.ended = c.ended.UnixNano()
		case c.decision.Allowed:
			s.ended = c.ended.UnixNano()
		default:
			s.cost = 0 // denied by the owner: not charged
		}
	}
	i.shared = i.shared || c.decision.Source == limiter.SourceShare
	byOwner := c.err == nil && !c.void && c.decision.Source.Whole()
	if !byOwner || c.op == limiter.Reset || c.policy.OnCut == policy.Conserve { // a conserved limit may report only its unreserved part
		return nil
	}
	for j := range c.decision.Limits {
		l := &c.policy.Limits[j]
		if lends(l) || c.decision.Source == limiter.SourceDeniedCache {
			continue // Remaining excludes lent tokens, or is stale
		}
		if c.policy.Cooldown.For > 0 && !c.decision.Limits[j].Allowed {
			continue // nothing remains during a cool-down, whatever was used
		}
		used := l.Capacity() - c.decision.Limits[j].Remaining
		if most := i.maxCharged(c, l); used > most {
			return fmt.Errorf("I4: %q, policy %s, limit %d: used %d, and calls for %d at most can have been charged", c.request.Key, c.policy.Name, j+1, used, most)
		}
	}
	return nil
}

// maxCharged returns the most that can have been charged to a counter and still have counted
// when c was decided.
func (i *chargedOnce) maxCharged(c *call, l *limiter.Limit) int64 {
	horizon := int64(math.MinInt64) // a bucket's debt can be of any age
	skew := int64(c.skewFor(l))
	begun := c.begun.UnixNano() - skew
	period := int64(l.Period)
	switch l.Algorithm {
	case limiter.FixedWindow, limiter.Quota:
		horizon = begun - period // it was opened at most a period before
		if l.Align == limiter.AlignEpoch {
			horizon = begun - begun%period
		}
	case limiter.SlidingWindow:
		horizon = begun - begun%period - period
	case limiter.SlidingLog:
		horizon = begun - period - int64(settleTime) // a handoff makes entries look younger by the transfer time
	case limiter.TokenBucket, limiter.LeakyBucket, limiter.Concurrency:
	}
	if i.shared { // what a share admits is charged later, perhaps to another share, and then counts for as much longer
		horizon = max(horizon, math.MinInt64+2*period) - 2*period
	}
	id := c.counterKey()
	if len(i.calls[id]) == 0 {
		return 0 // only peeked at
	}
	i.calls[id] = slices.DeleteFunc(i.calls[id], func(s *span) bool { return s.cost == 0 })
	sum := int64(0)
	for _, s := range i.calls[id] {
		if s.ended >= horizon-skew {
			sum += s.cost
		}
	}
	return sum
}

// lends reports whether tokens of l can be lent to other nodes.
func lends(l *limiter.Limit) bool {
	return l.Algorithm == limiter.TokenBucket && l.RefillTime(200) <= time.Second
}
