package limiter

// leakyBucket evaluates q against a queue that drains at count/period, and returns the next
// state, which is the queue's level. One unit may be in service and up to burst may wait. A
// call for c units is admitted if level+c-1 <= burst, with a delay of (level+c-1)/rate.
func leakyBucket(s state, q *request, r *Result) state {
	t := q.limit.params()
	next, level := bucket{s.a, s.b, s.c}.evaluate(q, t, r)
	if r.Allowed && q.cost > 0 {
		r.Delay = level.add(mul128(uint64(q.cost-1), t.period)).durationUp(t.count)
	}
	return state{next.spent, next.fraction, next.last}
}
