package diff

import (
	"slices"
	"time"
)

// maxHistory bounds the length of a History.
const maxHistory = 32

// History has the deployments that a node had before each change of its durable counters, newest first.
//
// It has two uses. A later deploy cannot replace a counter that was only removed, and a node can go
// back to counters that it has had. The owners' usage decides whether an entry still matters for either.
type History []Past

// Past is a deployment that a node has left. It has no History. All but the newest have only the
// policies that were changed afterwards, and the ids of their other counters are in InMemory.
type Past struct {
	Deployment
	// Left is when the node left it, in Unix ns.
	Left int64 `json:"left,omitempty"`
	// UndoneIn names the policies that got earlier counters back when the node left it. To go from
	// those to this deployment repeats the change that was undone, so it needs its step again.
	UndoneIn []string `json:"undone_in,omitempty"`
}

// History returns that of a node that goes from before to p. renewals are those that it has accepted for that.
func (p *Proposal) History(before *Deployment, renewals []Renewal, now time.Time) History {
	history := slices.Clone(before.History)
	next := p.Deployment()
	isEmpty := len(before.Counters) == 0 && len(before.InMemory) == 0
	if !isEmpty && !before.SameAs(next) {
		history = append(History{leave(before, next, renewals, now)}, history.changedBy(before)...)
	}

	// A counter is no longer removed once it is back, or has a successor.
	for i := range history {
		lost := make(map[uint64]bool)
		for _, l := range p.certainLosses(&history[i].Deployment) {
			lost[l.Counter.id()] = true
		}
		for j := range renewals {
			delete(lost, renewals[j].Counter.id())
		}
		history[i].keepRemoved(func(c *Counter) bool { return lost[c.id()] })
	}
	return history.bounded()
}

// leave returns before as a Past in which all counters are removed.
func leave(before, next *Deployment, renewals []Renewal, now time.Time) Past {
	past := Past{Deployment: *before, Left: now.UnixNano()}
	past.History = nil
	past.Counters = slices.Clone(past.Counters)
	for i := range past.Counters {
		past.Counters[i].Removed = true
		past.Counters[i].Protected = false // no deploy could lift the protection
	}

	// Going back from a limit in memory is no renewal, so only the deployments show it.
	if h := before.History; len(h) > 0 && len(h[0].UndoneIn) == 0 && h[0].SameAs(next) {
		past.UndoneIn = next.Policies()
		return past
	}
	for i := range renewals {
		if r := &renewals[i]; r.Undo && !slices.Contains(past.UndoneIn, r.successors[0].Policy) {
			past.UndoneIn = append(past.UndoneIn, r.successors[0].Policy)
		}
	}
	return past
}

// changedBy returns h without the policies whose counters d has too.
func (h History) changedBy(d *Deployment) (changed History) {
	later := Proposal{counters: d.Counters, settings: d.Settings}
	for _, past := range h {
		var policies []string
		for _, l := range later.certainLosses(&past.Deployment) {
			policies = append(policies, l.Policy)
		}
		if len(policies) > 0 {
			past.Deployment = *past.Only(policies)
			changed = append(changed, past)
		}
	}
	return changed
}

// bounded shortens h to maxHistory. It drops the oldest entries, and those with removed counters last.
func (h History) bounded() History {
	for i := len(h) - 1; i > 0 && len(h) > maxHistory; i-- {
		if !h[i].hasRemoved() {
			h = slices.Delete(h, i, i+1)
		}
	}
	return h[:min(len(h), maxHistory)]
}

// Removals returns the names of the policies that have removed counters.
func (h History) Removals() (policies []string) {
	for i := range h {
		for _, c := range h[i].Counters {
			if c.Removed {
				policies = append(policies, c.Policy)
			}
		}
	}
	return policies
}

// WithoutRemovals returns a copy of h in which the given policies have no removed counters.
func (h History) WithoutRemovals(policies map[string]bool) History {
	h = slices.Clone(h)
	for i := range h {
		h[i].keepRemoved(func(c *Counter) bool { return !policies[c.Policy] })
	}
	return h
}

func (p *Past) hasRemoved() bool {
	return slices.ContainsFunc(p.Counters, func(c Counter) bool { return c.Removed })
}

// keepRemoved clears Removed unless keep holds. It copies the counters, because deployments share them.
func (p *Past) keepRemoved(keep func(*Counter) bool) {
	p.Counters = slices.Clone(p.Counters)
	for i := range p.Counters {
		c := &p.Counters[i]
		c.Removed = c.Removed && keep(c)
	}
}

// mayHaveUsage reports whether p has c as a durable counter, and its last period there may still be open.
// The owners' usage cannot tell that alone, because a counter keeps its tag under another key.
func (p *Past) mayHaveUsage(c *Counter, now time.Time) bool {
	longestPeriod := c.Period + c.Period/8 // months and days differ in length
	isOpen := c.periodText() == lifetime || now.Sub(time.Unix(0, p.Left)) < longestPeriod
	return isOpen && slices.ContainsFunc(p.Counters, func(had Counter) bool { return had.id() == c.id() })
}
