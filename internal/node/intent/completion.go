package intent

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// Completion is one attempt to finish a request. It has no clock, I/O or goroutine. Its user sends
// Jobs and calls [Completion.Answered], until there are no more.
type Completion struct {
	// Jobs are the calls to send next, in any order.
	Jobs []limiter.Job
	// Failed is set if a call has failed. The intent must then stay for another attempt.
	Failed bool

	due   ledger.DueIntent
	calls []limiter.Call
	// probing is set while Jobs are probes.
	probing bool
}

// Complete starts the completion of an intent. now is in Unix ns.
func Complete(due ledger.DueIntent, now int64) *Completion {
	c := &Completion{due: due, calls: callsOf(due.Intent)}
	switch {
	case len(c.calls) == 0 || isForgotten(&c.calls[0], now):
	case due.Voided:
		c.voidAll()
	default:
		c.probe()
	}
	return c
}

// isForgotten reports whether an owner may no longer know that it has applied a call.
func isForgotten(call *limiter.Call, now int64) bool {
	age := time.Duration(now - call.Stamp.CheckedAt)
	if call.Op == limiter.Settle {
		return age > limiter.ReceiptLife
	}
	return age > timing.Resend
}

// Answered takes the outcomes of Jobs, and replaces them with the next calls.
func (c *Completion) Answered() {
	jobs := c.Jobs
	probed := c.probing
	c.Jobs = nil
	c.probing = false

	switch {
	case probed && slices.ContainsFunc(jobs, foundNoCharge):
		c.voidAll()
	case slices.ContainsFunc(jobs, hasFailed):
		c.Failed = true
	case probed:
		c.applyRest()
	}
}

func foundNoCharge(j limiter.Job) bool { return j.Err == nil && !j.Results[0].Allowed }
func hasFailed(j limiter.Job) bool     { return j.Err != nil }

// isOwn reports whether the intent is stored with call, which therefore has been applied.
func (c *Completion) isOwn(call *limiter.Call) bool { return call.Stamp.Ticket.Slot == c.due.Slot() }

// probe asks the policies that fail closed whether they have charged the check.
func (c *Completion) probe() {
	for _, call := range c.calls {
		if call.Op == limiter.Refund && !c.isOwn(&call) {
			call.Stamp = new(*call.Stamp)
			call.Stamp.Probe = true
			c.send(&call)
			c.probing = true
		}
	}
	if !c.probing {
		c.applyRest()
	}
}

// applyRest sends the settlements, the release of a transfer, or the charges of the policies that do not fail closed.
func (c *Completion) applyRest() {
	for _, call := range c.calls {
		if call.Op == limiter.Refund || c.isOwn(&call) {
			continue
		}
		call.Purpose = limiter.ForReconcile
		if call.Op == limiter.Confirm {
			call.Number = limiter.BatchNumber{Sequence: call.Stamp.Ticket.Slot + call.Stamp.Ticket.Number} // any that is unused
		}
		c.sendWithIntent(&call)
	}
}

func (c *Completion) voidAll() {
	for _, call := range c.calls {
		call.Op = limiter.Refund
		c.sendWithIntent(&call)
	}
}

// sendWithIntent is for a call that can change a count. Its owner then stores the intent too, because
// a failover can still lose this node's record of it.
func (c *Completion) sendWithIntent(call *limiter.Call) {
	call.Stamp.Intent = c.due.Intent
	c.send(call)
}

func (c *Completion) send(call *limiter.Call) {
	c.Jobs = append(c.Jobs, limiter.Job{Call: call, Results: make([]limiter.Result, len(call.Charges))})
}
