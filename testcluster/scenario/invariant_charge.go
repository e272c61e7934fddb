package scenario

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// charged is a part of I4: a check is charged by at most one owner, at most
// once, and not if it was denied. So what a counter has used never exceeds
// what was asked of it by the calls that the owner admitted, and those whose
// answer did not come.
type charged struct {
	unconcerned
	run   *run
	calls map[counted][]*span // in the order of their beginning; those that may have been charged
	open  map[*call]*span
	// shared is set once shares have admitted something.
	shared bool
}

func (i *charged) begun(c *call) {
	if c.op != limiter.Take {
		return
	}
	if i.calls == nil {
		i.calls, i.open = make(map[counted][]*span), make(map[*call]*span)
	}
	s := &span{begun: c.begun.UnixNano(), ended: math.MaxInt64, cost: c.cost()}
	i.calls[c.counted()] = append(i.calls[c.counted()], s)
	i.open[c] = s
}

func (i *charged) decided(c *call) error {
	if s := i.open[c]; s != nil {
		delete(i.open, c)
		switch {
		case c.err != nil || c.void: // it may reach the owner yet, after a cut
			s.cost *= 2 // and what a share admitted instead is owed to who acts for that one
		case c.decision.Allowed:
			s.ended = c.ended.UnixNano()
		default:
			s.cost = 0 // denied by the owner: not charged
		}
	}
	i.shared = i.shared || c.decision.Source == limiter.SourceShare
	byOwner := c.err == nil && !c.void && c.decision.Source.Whole()
	if !byOwner || c.op == limiter.Reset || c.policy.OnCut == policy.Conserve { // which may only show what remains of a part
		return nil
	}
	for j := range c.decision.Limits {
		l := &c.policy.Limits[j]
		if lends(l) || c.decision.Source == limiter.SourceDeniedCache {
			continue // what remains is that less what is out on lease, or that of a moment ago
		}
		if c.policy.Cooldown.For > 0 && !c.decision.Limits[j].Allowed {
			continue // nothing remains during a cool-down, whatever was used
		}
		used := l.Capacity() - c.decision.Limits[j].Remaining
		if most := i.possible(c, l); used > most {
			return fmt.Errorf("I4: %q, policy %s, limit %d: used %d, and calls for %d at most can have been charged", c.request.Key, c.policy.Name, j+1, used, most)
		}
	}
	return nil
}

// possible adds up what can have been charged to a counter and still count
// when c was decided.
func (i *charged) possible(c *call, l *limiter.Limit) int64 {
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
		horizon = begun - period - int64(settlesIn) // entries that were handed over look younger by their way
	default:
	}
	if i.shared { // what a share admits is charged later, perhaps to another share, and then counts for as much longer
		horizon = max(horizon, math.MinInt64+2*period) - 2*period
	}
	id := c.counted()
	if len(i.calls[id]) == 0 {
		return 0 // looked at, and never taken from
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

// lends reports whether tokens of l can be out on lease.
func lends(l *limiter.Limit) bool {
	return l.Algorithm == limiter.TokenBucket && l.RefillTime(200) <= time.Second
}
