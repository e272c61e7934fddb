package ledgersim

import (
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/limiter"
)

// enter adds a purchase to the books, as one call for all its policies. If its nodes have lived to undo
// every attempt, it must count in none.
func (w *world) enter(books *audit.Books, id string, p *purchase) {
	rejected := len(p.admissions()) == 0
	interrupted := p.wasInterrupted()
	if rejected && interrupted && len(p.keys) > 1 {
		w.count("check of several policies that a crash has interrupted")
	}
	var call *audit.Call
	for _, c := range p.checks {
		seen := c.seen()
		if rejected && !interrupted {
			seen.Outcome = audit.Refused
		}
		call = books.Check(id, p.amounts(p.estimate), seen)
	}
	for _, settlement := range p.settlements {
		books.Settle(call, p.amounts(p.actual), seenOfAll(settlement))
	}
}

// wasInterrupted reports whether a purchase that was not admitted may have left a charge.
func (p *purchase) wasInterrupted() bool {
	return slices.ContainsFunc(p.checks, func(c *check) bool { return c.asked && !c.undone })
}

func (p *purchase) amounts(units int64) audit.Amounts {
	amounts := make(audit.Amounts)
	for _, k := range p.keys {
		maps.Copy(amounts, k.amounts(units))
	}
	return amounts
}

// seen returns what the caller can conclude from a check.
func (c *check) seen() audit.Attempt {
	seen := c.Attempt
	lastTry := seen.Start
	for _, p := range c.parts {
		lastTry = latest(lastTry, p.lastSeen)
	}
	hasID := c.parts[0].call.ID != limiter.CallID{}

	// A share can deliver its claim after a restart, and an intent can charge a policy that has a share.
	mayShare := slices.ContainsFunc(c.parts, func(p *part) bool { return p.key.shares })
	mayCountLater := c.usesShare() || (len(c.parts) > 1 && mayShare)
	switch {
	case c.admitted && c.usesShare():
		seen.Outcome = audit.Shared
		if hasID {
			seen.End = latest(seen.End, lastTry) // a late try can be the attempt that counts
		}
	case c.admitted:
	case c.usesShare() && hasID:
		seen.Outcome = audit.Unanswered // a concurrent repeat can complete the share's hold, which keeps its time
		seen.End = time.Time{}
	case c.denied && !c.exposed() && !seen.End.IsZero():
		seen.Outcome = audit.Denied
	case !c.asked:
		seen.Outcome = audit.Refused
	case mayCountLater:
		seen.Outcome = audit.Unanswered
		seen.End = time.Time{}
	default:
		seen.Outcome = audit.Unanswered
		seen.End = lastTry
	}
	return seen
}

// seenOfAll returns the outcome of a settlement. Once any policy has it, all must get it.
func seenOfAll(settlement []*operation) audit.Attempt {
	i := slices.IndexFunc(settlement, (*operation).succeeded)
	if i < 0 {
		i = slices.IndexFunc(settlement, func(o *operation) bool { return o.Outcome == audit.Unanswered })
	}
	return settlement[max(i, 0)].Attempt
}
