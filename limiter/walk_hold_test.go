package limiter_test

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// maxWalkHolds bounds the holds of one walk: each reserves room in a table
// that is small so that it has one shard.
const maxWalkHolds = 3

// walkHold is a hold that was admitted at some time in a walk.
type walkHold struct {
	call  limiter.Call
	ended bool
	at    int64 // Instant.Mono at which it ended
}

// hold turns a take into a hold and runs it. It describes a mismatch, or returns "".
func (w *walk) hold(call *limiter.Call) string {
	call.Op = limiter.Hold
	call.Hold = limiter.HoldID{Lo: uint64(w.tried + 1)}
	w.tried++
	call.Lapse = pick(w, time.Millisecond, time.Second, limiter.MaxLapse, 1, min(max(w.last.RetryAfter, 1), limiter.MaxLapse))
	failure := w.compare(call)
	if w.admitted {
		w.holds = append(w.holds, walkHold{call: *call})
	}
	return failure
}

// endHold returns a call that confirms or cancels a random hold, which may have expired or ended.
// It reports false if there is none, or the table may have forgotten it.
func (w *walk) endHold() (limiter.Call, bool) {
	if len(w.holds) == 0 {
		return limiter.Call{}, false
	}
	h := &w.holds[w.choose(int64(len(w.holds)))]
	if h.ended && w.clock-h.at > int64(2*time.Second) {
		return limiter.Call{}, false
	}
	ended := h.ended
	if !ended {
		h.ended = true
		h.at = w.clock
	}
	call := h.call
	call.Op = pick(w, limiter.Confirm, limiter.Cancel)
	call.Lapse = 0
	if !ended && call.Op == limiter.Confirm {
		w.recordReceipt(&call)
	}
	return call, true
}
