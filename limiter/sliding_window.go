package limiter

import "time"

// slidingState is the state of a sliding window: the units used in the window
// that begins at start (a multiple of the period since the Unix epoch), and
// in the one before it.
type slidingState struct{ start, current, previous int64 }

// slidingStateOf interprets s as the state of a sliding window.
func slidingStateOf(s state) slidingState {
	return slidingState{start: s.a, current: s.b, previous: s.c}
}

func (w slidingState) state() state { return state{a: w.start, b: w.current, c: w.previous} }

// at returns w advanced to the window that begins at start.
func (w slidingState) at(start, period int64) slidingState {
	switch {
	case w.current|w.previous == 0:
		return slidingState{start: start}
	case w.start >= start:
		// w is in a later window if the clock was set back. Its usage still counts.
		return w
	case w.start == start-period:
		return slidingState{start: start, previous: w.current}
	default:
		return slidingState{start: start}
	}
}

// reduce subtracts units from the window that begins at start, if that is w's current or
// previous window.
func (w slidingState) reduce(units, start, period int64) slidingState {
	switch start {
	case w.start:
		w.current -= min(units, w.current)
	case w.start - period:
		w.previous -= min(units, w.previous)
	}
	return w
}

// slidingWindow evaluates q against a sliding window and returns the next state. It
// estimates the last period's usage as the current window plus the overlapping fraction of
// the previous one, and admits q if the estimate plus its cost is within the count:
//
//	estimate = current + previous * (period - elapsed) / period
//
// For example, 15 s into a window of a minute, three quarters of the previous window count.
func slidingWindow(s state, q *request, r *Result) state {
	t := q.limit.params()
	now := q.now.Wall
	period := int64(t.period)
	w := slidingStateOf(s).at(epochStart(now, period), period)
	elapsed := uint64(max(now-w.start, 0))

	*r = Result{Limit: q.limit.Count}
	if q.units() > t.count {
		r.RetryAfter = Never
	} else {
		r.RetryAfter = w.wait(elapsed, q.units(), t)
		r.Allowed = r.RetryAfter == 0
	}
	if r.Allowed && q.charges() {
		w.current += q.cost
		s = w.state()
	}

	switch {
	case w.current > 0:
		// These units count until the end of the next window.
		r.ResetAfter = time.Duration(2*t.period - elapsed)
	case w.previous > 0:
		r.ResetAfter = time.Duration(t.period - elapsed)
	}

	r.Remaining = w.remaining(elapsed, t)
	switch {
	case t.count == 0:
		r.NextUnit = Never
	case r.ResetAfter > 0:
		r.NextUnit = w.wait(elapsed, uint64(r.Remaining)+1, t)
	}
	return s
}

// remaining returns the units available at elapsed ns into the window.
func (w slidingState) remaining(elapsed uint64, t params) int64 {
	// The part of the previous window is rounded up, so that a call for all remaining units is admitted.
	covered, rest := mul128(uint64(w.previous), t.period-elapsed).quoRem(t.period)
	if rest > 0 {
		covered++
	}
	return remaining(t.count, covered+uint64(w.current))
}

// wait returns the time until the given units, at most the count, are available. Without
// new charges the estimate falls continuously, so that happens in this window or the next.
func (w slidingState) wait(elapsed, units uint64, t params) time.Duration {
	room := t.count - units // largest estimate that admits the call
	current := uint64(w.current)
	previous := uint64(w.previous)

	if current <= room {
		// The call fits in this window, once the previous one has decayed far enough.
		fitsAt := decayTime(previous, room-current, t.period)
		return time.Duration(max(fitsAt, elapsed) - elapsed)
	}

	// The current window alone is too full, and it only begins to decay when it ends.
	return time.Duration(t.period - elapsed + decayTime(current, room, t.period))
}

// decayTime returns how many ns into a window the previous window's units have decayed to
// at most room.
func decayTime(units, room, period uint64) uint64 {
	if units <= room {
		return 0
	}

	// Find the largest overlap with units*overlap/period <= room. It is less than the period.
	overlap, _ := mul128(room, period).quoRem(units)
	return period - overlap
}
