package limiter

import (
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

// A process cannot sleep for less than about a millisecond. A fast bucket with a small burst overflows
// meanwhile, so callers that retry when a token is due get only a part of its rate. A call with
// [Call.Reserve] therefore takes a token that is not yet there, and waits for it afterwards.

// pollerGrace is how much later than its RetryAfter a caller is expected to return.
const pollerGrace = 2 * time.Millisecond

// poller is a caller that does not reserve, and that an overdrawn bucket has denied. Callers that
// reserve could keep that bucket overdrawn for ever, so it takes no reservations until the poller is back.
//
// A shard remembers only its latest poller. One that is forgotten is noted again at its next denial.
type poller struct {
	subject Subject
	until   int64 // Instant.Mono
}

// notePoller is called when the counter at e has denied the charge c.
func (s *shard) notePoller(now Instant, call *Call, c *Charge, e *cell, r *Result) {
	if e.pace&overdrawn == 0 || e.algorithm() != TokenBucket || call.Reserve || c.LowPriority {
		return
	}
	// A longer wait is that of a debt or a high cost, and not of reservations.
	if r.RetryAfter > 0 && r.RetryAfter <= timing.MaxReservation+timing.FastTurn {
		s.poller = poller{subject: call.Subject, until: now.Mono + int64(r.RetryAfter+pollerGrace)}
	}
}

// reserve turns the denial r into an admission with a delay, if the call's tokens are due soon.
func (s *shard) reserve(now Instant, call *Call, results []Result) {
	c, r := &call.Charges[0], &results[0]
	delay := r.RetryAfter
	lacksOnlyTime := !r.Allowed && !r.Cooling && !r.Contended && delay > 0 && delay <= timing.MaxReservation
	awaitsPoller := s.poller.subject == call.Subject && now.Mono < s.poller.until
	if !call.mayReserve() || !lacksOnlyTime || awaitsPoller || s.find(call.Subject, c) < 0 {
		return
	}

	s.forceCharge(now, call, c)
	s.peek(now, call, results)
	r.admit(delay)
}

// mayReserve reports whether a Take is of the kind that [Call.Reserve] applies to.
func (c *Call) mayReserve() bool {
	// Another limit would count the call before it is made. A receipt's refund would free the last
	// token instead of its own.
	if len(c.Charges) != 1 || c.Receipt != (ReceiptID{}) {
		return false
	}
	// A low priority would take the tokens that are kept for the higher ones.
	only := &c.Charges[0]
	return only.Limit.Algorithm == TokenBucket && only.Cost > 0 && only.Cooldown == 0 && !only.LowPriority
}
