package limiter

import "time"

// fixedWindow evaluates q against a limit of count units per window, and returns the next
// state: the units used and the end of their window.
//
// Storing the end works for every alignment, needs the calendar only for a window's first
// charge, and keeps an open window intact when the alignment changes.
func fixedWindow(s state, q *request, r *Result) state {
	t := q.limit.params()
	now := q.now.Wall
	used := uint64(s.a)
	end := s.b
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
			s = s.withWindow(int64(used), end)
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

// withWindow returns the state of a window with the given usage and end. It keeps the reported
// thresholds of s if that is the same window.
func (s state) withWindow(used, end int64) state {
	if end != s.b {
		s.c = 0
	}
	return state{a: used, b: end, c: s.c}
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
