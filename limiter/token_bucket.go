package limiter

// tokenBucket evaluates q against a token bucket and returns the next state. The state
// records the tokens taken, as a debt that drains at count/period.
func tokenBucket(s state, q *request, r *Result) state {
	next, _ := bucketOf(s).evaluate(q, q.limit.params(), r)
	return next.state()
}
