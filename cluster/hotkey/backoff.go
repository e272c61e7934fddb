package hotkey

import (
	"time"

	"github.com/murmurate/murmurate/internal/base/jitter"
	"github.com/murmurate/murmurate/limiter"
)

// An overloaded bucket stays empty, so it cannot lend, and every token costs a message from each
// node. After a denial, a node therefore pauses between requests and denies locally, until the
// bucket is a quarter full and can lend again. It pauses only while the bucket cannot be more than
// half full, so no tokens are lost to overflow.

// backoff schedules a node's requests to an empty bucket. The zero value never pauses.
type backoff struct {
	// lowUntil is the time until which the emptied bucket is at most half full.
	lowUntil int64
	// next is when the owner is asked again.
	next int64
}

// remaining returns the rest of the pause, or 0 or less if there is none.
func (r backoff) remaining(now int64) time.Duration {
	return time.Duration(min(r.next, r.lowUntil) - now)
}

// scheduleNext schedules the next request in 10 to 20 ms, or sooner if a fifth of the bucket
// refills before that. The jitter keeps any one node from always being first.
func (b *bucket) scheduleNext(now int64, seed jitter.Seed) {
	most := min(loanSpan, int64(b.limit.RefillTime(b.limit.Capacity()/5)))
	b.backoff.next = now + most - int64(seed.Uint64(now)%uint64(most/2+1))
}

// updateBackoff starts, extends or ends the backoff according to lastResult. asked is when its
// request started.
func (b *bucket) updateBackoff(asked int64) {
	burst := b.limit.Capacity()
	emptied := !b.lastResult.Allowed || asked < b.backoff.lowUntil
	// If a quarter of the bucket takes long to refill, backing off would deny for too long.
	if !emptied || b.lastResult.Cooling || b.limit.RefillTime(burst/4) > limiter.LoanLife {
		b.backoff = backoff{}
		return
	}
	b.backoff.lowUntil = asked + int64(b.limit.RefillTime(burst/2-b.lastResult.Remaining))
	if b.lastResult.Lent > 0 {
		b.backoff.next = 0
	}
}

// denyIfPaused denies q during a pause, and reports whether it did.
func (b *bucket) denyIfPaused(q *Question) bool {
	wait := b.backoff.remaining(q.At)
	if wait <= 0 {
		return false
	}
	r := &q.Results[0]
	*r = aged(b.lastResult, q.At-b.received, limiter.SourceDeniedCache)
	shortfall := q.Call.Charges[0].Cost - b.lastResult.Remaining
	r.Allowed = false
	r.Contended = false
	r.Remaining = 0
	r.NextUnit = wait
	r.RetryAfter = max(wait, b.limit.RefillTime(shortfall)-time.Duration(q.At-b.received))
	r.ResetAfter = max(r.ResetAfter, r.RetryAfter)
	return true
}
