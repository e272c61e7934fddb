package sim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/internal/testkit/audit"
	"github.com/murmurate/murmurate/limiter"
)

// noteConfig keeps the latest configuration.
func (w *world) noteConfig(c *ownership.Config) {
	if c.Epoch == 0 || w.configs[c.Version] {
		return
	}
	w.configs[c.Version] = true
	w.latest = c
	if w.tracer != nil {
		var members []string
		for _, m := range c.Members {
			members = append(members, fmt.Sprint(m.Name, "#", m.ID, ":", [...]string{"active", "leaving", "down", "left"}[m.Status]))
		}
		w.tracef("EPOCH %d of rank %d: %v", c.Epoch, c.Chain.Rank, members)
	}
}

// checkStored requires that a call which has just succeeded is on the disks of its owner and of the
// replicas that it still has. The books would show a breach only if a crash followed at once.
func (n *node) checkStored(call *limiter.Call, d *ownership.Decision) {
	w := n.w
	p := d.Write.Partition
	w.confirmed[p] = true
	if call.Op == limiter.Settle {
		return // a repeated one stores no ticket
	}
	ticket := call.Stamp.Ticket
	_, replicas, _ := n.authority.Header(ownership.Primary, p, ownership.Durable)
	for _, h := range w.hosts {
		needed := h == n.host || slices.Contains(d.Replicas, h.ID) && slices.Contains(replicas, h.ID)
		if needed && h.disk.highest[ticket.Slot] < int64(ticket.Number) {
			w.failf("%s confirms a call of p%d that is not on the disk of %s", n.Name, p, h.Name)
		}
	}
}

func (k *key) amounts(units int64) audit.Amounts {
	return audit.Amounts{k.accounts[0]: units, k.accounts[1]: units}
}

// judge compares the callers' books with the usage that the owners report.
func (w *world) judge() {
	books := &audit.Books{Skew: w.skew + time.Millisecond} // a receipt has its time in milliseconds
	for number, p := range w.purchases {
		w.enter(books, strconv.Itoa(number+1), p)
	}
	for _, o := range w.resets {
		if o.Outcome == audit.Unanswered {
			o.End = latest(o.Start, o.lastSeen)
		}
		books.Reset(o.Attempt, o.key.accounts[0], o.key.accounts[1])
	}
	for _, k := range w.keys {
		if err := w.compare(books, k); err != nil {
			w.failf("%w", err)
		}
	}
}

// compare returns what is wrong with a key's usage or its threshold event, or nil.
func (w *world) compare(books *audit.Books, k *key) error {
	results := w.peek(k)
	daily := k.accounts[0]
	w.count("key")
	if least, most := books.Bounds(w.wall(), daily); least == most {
		w.count("key with one possible daily sum")
	}
	reported := audit.Amounts{daily: used(&results[0]), k.accounts[1]: used(&results[1])}
	if differences := books.Compare(w.wall(), reported); len(differences) > 0 {
		return errors.New(differences[0].String())
	}
	crossed := 100*reported[daily] >= thresholdPercent*results[0].Limit
	if crossed && !w.notified[k.subject] {
		return fmt.Errorf("%v has crossed its threshold without an event", daily)
	}
	return nil
}

// peek returns the owner's results for a key, as they are once all holds have lapsed.
func (w *world) peek(k *key) []limiter.Result {
	owner := w.running()[0].node.locate(partitionOf(k.subject))
	owner.table.Withdraw(owner.now(), partitionOf(k.subject))
	owner.table.Open(partitionOf(k.subject))
	call := k.call(limiter.Peek, 0, durable.Stamp{})
	results := make([]limiter.Result, len(call.Charges))
	if _, err := owner.ledger.Decide(owner.now(), &call, results); err != nil {
		w.failf("%s cannot be read: %w", k.name(), err)
	}
	return results
}

// enter adds a purchase to the books, as one call for each policy. If it was admitted, it must count
// in all of them. If its nodes have lived to undo every attempt, it must count in none.
//
// Otherwise each policy is in doubt by itself. That is a limit of the product: a node that crashes
// between the charges of two owners leaves no record from which another could undo the first.
func (w *world) enter(books *audit.Books, id string, p *purchase) {
	rejected := len(p.admissions()) == 0
	interrupted := slices.ContainsFunc(p.checks, func(c *check) bool {
		return !c.undone && slices.ContainsFunc(c.parts, func(p *part) bool { return p.asked })
	})
	if rejected && interrupted && len(p.keys) > 1 {
		w.count(mayBePartial)
	}
	for i, k := range p.keys {
		var call *audit.Call
		for _, c := range p.checks {
			seen := c.seenFor(c.parts[i])
			if rejected && !interrupted {
				seen.Outcome = audit.Refused
			}
			call = books.Check(id+k.name(), k.amounts(p.estimate), seen)
		}
		for _, o := range p.settlements {
			if o.key == k {
				books.Settle(call, k.amounts(p.actual), o.Attempt)
			}
		}
	}
}

const mayBePartial = "check of two policies that a crash may have left half charged"

// seenFor returns what the check says about one of its policies.
func (c *check) seenFor(p *part) audit.Attempt {
	seen := c.Attempt
	switch {
	case c.admitted && p.claim != nil:
		seen.Outcome = audit.Shared
		if p.call.ID != (limiter.CallID{}) {
			seen.End = latest(seen.End, p.lastSeen) // a late try can be the attempt that counts
		}
	case c.admitted:
	case p.denied && !p.doubtful:
		seen.Outcome = audit.Denied
	case !p.asked && p.claim != nil && p.call.ID != (limiter.CallID{}):
		seen.Outcome = audit.Unanswered // a concurrent repeat can complete the share's hold, which keeps its time
	case !p.asked:
		seen.Outcome = audit.Refused
	case p.claim != nil:
		seen.Outcome = audit.Unanswered
		seen.End = time.Time{} // the share may deliver it after a restart
	default:
		seen.Outcome = audit.Unanswered
		seen.End = latest(seen.Start, p.lastSeen)
	}
	return seen
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
