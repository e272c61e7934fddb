package limiter

import "time"

// Per returns a token bucket that holds count units and refills them evenly over each
// period. The limit is validated when it is used.
//
// A bucket bounds the average rate. It starts full, so it can admit almost twice count within one
// period. To never admit more than count in any period, add WithAlgorithm(SlidingLog).
func Per(count int64, period time.Duration) Limit {
	return Limit{Algorithm: TokenBucket, Count: count, Period: period}
}

// PerSecond returns a token bucket of count units per second. It can admit almost twice
// that in one second; see [Per].
func PerSecond(count int64) Limit { return Per(count, time.Second) }

// PerMinute returns a token bucket of count units per minute. It can admit almost twice
// that in one minute: PerMinute(5) admits 9 in 59 s, 5 at once and then one every 12 s. See [Per].
func PerMinute(count int64) Limit { return Per(count, time.Minute) }

// PerHour returns a token bucket of count units per hour. It can admit almost twice
// that in one hour; see [Per].
func PerHour(count int64) Limit { return Per(count, time.Hour) }

// PerDay returns a token bucket of count units per 24 hours. It can admit almost twice
// that in one day; see [Per].
func PerDay(count int64) Limit { return Per(count, 24*time.Hour) }

// WithBurst returns a copy of l with Burst set to units.
func (l Limit) WithBurst(units int64) Limit {
	l.Burst = units
	return l
}

// WithAlgorithm returns a copy of l with Algorithm set to a. The result is invalid if l has
// a Burst and a does not support one.
func (l Limit) WithAlgorithm(a Algorithm) Limit {
	l.Algorithm = a
	return l
}

// WithName returns a copy of l with Name set to name. Limits built in code share a key's
// counter if they have the same name, algorithm and period.
func (l Limit) WithName(name string) Limit {
	l.Name = name
	return l
}
