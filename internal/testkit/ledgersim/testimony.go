package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit"
)

// The auditor gets what the callers saw. It also learns when their requests reached an owner or a share,
// but not what that did with them. Without those times, each outage would leave many invoices in doubt.

func (b *business) enterPurchase(c *customer, p *purchase) {
	place := c.placeIn(p)
	k := p.keys[place]
	entry := audit.Purchase{Count: k.allowance().Count, Estimate: p.estimate, Actual: p.actual}
	admitted := len(p.admissions()) > 0
	for _, attempt := range p.checks {
		if !attempt.hasArrived() {
			continue
		}
		seen := attempt.seen()
		seen.Start = seen.Start.Truncate(time.Millisecond) // as in a receipt
		seen.End = attempt.lastStep()
		if admitted || (p.wasInterrupted() && !p.isDisproved(attempt)) {
			entry.Checks = append(entry.Checks, seen)
		}
		mayBeVoided := attempt.parts[place].voided || !p.isAtOwner()
		if attempt.exposed() && mayBeVoided {
			c.books.Void(entry.Count, seen)
		}
	}
	for _, settlement := range p.settlements {
		seen := settlement[place].Attempt
		if seen.Outcome != audit.Acknowledged {
			seen.End = b.wall() // it may have arrived until now
		}
		if seen.Outcome == audit.Refused && len(settlement) > 1 {
			seen.Outcome = audit.Unanswered // an intent may have delivered it
		}
		entry.Settlements = append(entry.Settlements, seen)
	}
	c.books.Buy(entry)
	if change := c.changes[k]; change != "" && admitted {
		b.count("usage after " + change)
		delete(c.changes, k)
	}
}

// isDisproved reports whether the owner has denied a later repeat, which it would have recognized.
func (p *purchase) isDisproved(attempt *check) bool {
	last := p.checks[len(p.checks)-1]
	mayArriveLater := attempt.usesShare() || len(p.keys) > 1 || attempt.lastStep().After(last.Start)
	return last.Outcome == audit.Denied && !mayArriveLater
}

func (a *adjustment) seen() (attempts []audit.Attempt) {
	for _, o := range a.attempts {
		if len(o.decisions) > 0 {
			attempts = append(attempts, audit.Attempt{Start: o.decisions[0], End: o.decisions[len(o.decisions)-1], Outcome: o.Outcome})
		}
	}
	return attempts
}

func (c *check) hasArrived() bool {
	return slices.ContainsFunc(c.parts, func(p *part) bool { return len(p.decisions) > 0 || p.claim != nil })
}

// lastStep returns when an owner or a share last worked on the check. Its time cannot be later.
func (c *check) lastStep() time.Time {
	last := c.Start
	for _, p := range c.parts {
		last = latest(last, p.claimedAt)
		for _, at := range p.decisions {
			last = latest(last, at)
		}
	}
	if c.admitted && !c.usesShare() && c.End.Before(last) {
		return c.End // a try that came later was a repeat
	}
	return last
}
