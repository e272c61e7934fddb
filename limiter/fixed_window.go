package limiter

import "time"

// windowState is the state of a fixed window or a quota.
type windowState struct {
	used    int64 // the units charged in the window
	end     int64 // the Instant.Wall at which the window ends
	reports int64 // the thresholds that it has reported; see reports.pack
}

// windowStateOf interprets s as the state of a fixed window or a quota.
func windowStateOf(s state) windowState { return windowState{used: s.a, end: s.b, reports: s.c} }

func (w windowState) state() state { return state{a: w.used, b: w.end, c: w.reports} }

// with returns a window with the given usage and end. It keeps the reported thresholds of w if that
// is the same window.
func (w windowState) with(used, end int64) windowState {
	if end != w.end {
		w.reports = 0
	}
	return windowState{used: used, end: end, reports: w.reports}
}

// reduce takes units off the usage, and stops at 0.
func (w windowState) reduce(units int64) windowState {
	w.used -= min(units, w.used)
	return w
}

// public returns w without its reports.
func (w windowState) public() Window { return Window{Used: w.used, End: w.end} }

// fixedWindow evaluates q against a limit of count units per window, and returns the next
// state: the units used and the end of their window.
//
// Storing the end works for every alignment, needs the calendar only for a window's first
// charge, and keeps an open window intact when the alignment changes.
func fixedWindow(s state, q *request, r *Result) state {
	t := q.limit.params()
	now := q.now.Wall
	w := windowStateOf(s)
	used := uint64(w.used)
	end := w.end
	if now >= end {
		used = 0
	}

	*r = Result{Limit: q.limit.Count}
	switch {
	case q.units() > t.count && !q.limit.Soft:
		r.RetryAfter = Never
	case used+q.units() > t.count && !q.limit.Soft: // both terms are bounded, so the sum cannot overflow
		r.RetryAfter = time.Duration(end - now)
	default:
		r.Allowed = true
		if q.charges() {
			// The first charge opens a window.
			if used == 0 {
				end = q.limit.windowEnd(now)
			}
			used = min(used+q.units(), maxSpent)
			s = w.with(int64(used), end).state()
		}
	}

	r.Remaining = remaining(t.count, used)
	r.Excess = remaining(used, t.count)
	if used > 0 {
		r.ResetAfter = time.Duration(end - now)
	}
	r.NextUnit = r.ResetAfter
	if t.count == 0 {
		r.NextUnit = Never
	}
	return s
}

// windowEnd returns the end of the window that contains wall, or that a first charge at
// wall opens.
func (l *Limit) windowEnd(wall int64) int64 {
	period := int64(l.params().period)
	switch l.Align {
	case AlignCalendar:
		_, end := l.calendarWindow(wall)
		return end
	case AlignFirst:
		return wall + period
	default:
		return epochStart(wall, period) + period
	}
}

// epochStart rounds wall down to a multiple of period.
func epochStart(wall, period int64) int64 {
	elapsed := wall % period
	if elapsed < 0 { // wall is before 1970, where % gives a negative remainder
		elapsed += period
	}
	return wall - elapsed
}
