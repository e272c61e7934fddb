package limiter

// state is the three words that a cell has for its counter or cooldown. The zero value is an unused
// counter. Only the conversions to and from these types know what each word means:
//
//	TokenBucket, LeakyBucket  bucket
//	SlidingWindow             slidingState
//	FixedWindow, Quota        windowState
//	SlidingLog                callLog, and logPosition in an open charge
//	a cooldown or a pause     cooldownState
//	a plain counter           keyspace.CounterState
type state struct{ a, b, c int64 }

// request is the input to an algorithm for one counter.
type request struct {
	now   Instant // clamped
	limit *Limit
	cost  int64 // not negative
	held  int64 // units that open holds reserve
	// take is set to charge the cost if the limit admits it.
	take bool
	// late is set for a call whose limit may no longer be in force; see [Call.isLate].
	late bool
	// lowPriority is Charge.LowPriority.
	lowPriority bool
}

// charges reports whether admitting q changes the counter.
func (q *request) charges() bool { return q.take && q.cost > 0 }

// units returns how many units must be available to admit q. A cost of 0 is tested as 1.
func (q *request) units() uint64 { return uint64(max(q.cost, 1)) }

// Inputs are clamped to these bounds so that the arithmetic cannot overflow. The clock
// stays within 2^62 ns of 1970, the years 1823 to 2116.
const (
	maxClock  = 1<<62 - 1
	minClock  = -maxClock
	maxPeriod = maxClock // for buckets, whose period Limit.Part can stretch beyond MaxPeriod
)

// clamp limits now to the range from minClock to maxClock.
func (now Instant) clamp() Instant {
	return Instant{
		Mono: min(max(now.Mono, minClock), maxClock),
		Wall: min(max(now.Wall, minClock), maxClock),
	}
}

// params holds the numbers of a limit, clamped so that even an invalid limit cannot cause
// an overflow.
type params struct {
	count    uint64 // units per period, at most MaxCount
	capacity uint64 // at most MaxCount + 1; 0 if count is 0
	period   uint64 // ns, at least 1
}

// params returns l's clamped count, capacity and period.
func (l *Limit) params() params {
	count := min(max(l.Count, 0), MaxCount)
	capacity := count
	longest := int64(MaxPeriod)

	switch algorithm := l.Algorithm.Properties(); {
	case algorithm.Queues:
		longest = maxPeriod
		capacity = min(max(l.Burst, 0), MaxCount) + 1 // the queue, and the unit that is being served
	case algorithm.Bucket:
		longest = maxPeriod
		if l.Burst > 0 {
			capacity = min(l.Burst, MaxCount)
		}
	case l.Algorithm == Concurrency:
		count = min(count, MaxHolders)
		capacity = count
	}
	if count == 0 {
		capacity = 0
	}
	return params{
		count:    uint64(count),
		capacity: uint64(capacity),
		period:   uint64(min(max(int64(l.Period), 1), longest)),
	}
}

// evaluate runs q's algorithm on the counter s and returns the next state, which differs
// from s only if q is charged. It describes that state in r, which is a pointer because a
// Result is too large to return in registers.
//
// It ignores q.held; see [evaluateWithHolds].
func evaluate(s state, q *request, r *Result) state {
	switch q.limit.Algorithm {
	case TokenBucket:
		return tokenBucket(s, q, r)
	case LeakyBucket:
		return leakyBucket(s, q, r)
	case SlidingWindow:
		return slidingWindow(s, q, r)
	case FixedWindow, Quota:
		return fixedWindow(s, q, r)
	case SlidingLog, Concurrency: // their lists do not fit in a state, so the shard evaluates them
	}
	return s
}

// remaining returns capacity - used, or 0 if that would be negative.
func remaining(capacity, used uint64) int64 {
	if used >= capacity {
		return 0
	}
	return int64(capacity - used)
}
