package transport

import (
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// silenceWatch finds the frames that end a long silence on a connection. Either the peer was idle, or
// the network has held them back, and their callers have given up long ago.
type silenceWatch struct {
	lastArrival time.Duration
	// suspectUntil is the time up to which frames may belong to the burst that ended the last silence.
	suspectUntil time.Duration
}

func (w *silenceWatch) noteFrame(arrived time.Duration) {
	if arrived-w.lastArrival >= timing.Deadline {
		w.suspectUntil = arrived + stallGrace
	}
	w.lastArrival = arrived
}

// mayBeStale reports whether the latest frame may have been held back.
func (w *silenceWatch) mayBeStale() bool { return w.lastArrival < w.suspectUntil }

// staleHandler is a Handler that treats the calls of such frames differently.
type staleHandler interface {
	HandleMaybeStale(call *limiter.Call, results []limiter.Result) Verdict
}
