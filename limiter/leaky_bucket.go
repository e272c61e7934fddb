package limiter

// leakyBucket evaluates q against a queue that drains at count/period, and returns the next
// state, which is the queue's level. One unit may be in service and up to burst may wait. A
// call for c units is admitted if level+c-1 <= burst, with a delay of (level+c-1)/rate.
func leakyBucket(s state, q *request, r *Result) state {
	t := q.limit.params()
	next, level := bucketOf(s).evaluate(q, t, r)

	if r.Allowed && q.cost > 0 {
		// The call may proceed when its last unit reaches the head of the queue.
		ownUnitsAhead := mul128(uint64(q.cost-1), t.period)
		r.Delay = level.add(ownUnitsAhead).durationUp(t.count)
	}
	return next.state()
}
