package limiter

import (
	"time"
)

// Part returns k/n of l: the limit that k of n members may spend together. However the
// members are grouped, the parts add up to at most l. For k >= n it returns l itself. ok is
// false if the part can never admit a call, as for k < 1.
//
// Count and burst are scaled and rounded down; a token bucket without a Burst uses its
// Count as the burst. If a bucket's count rounds to 0 but its burst does not, the part
// keeps the exact rate as k*Count units per n periods, capped at 146 years. That can exceed
// [MaxPeriod], so do not validate a part.
//
// For a durable limit ok is always false: a node divides what the key has left of such a limit,
// which l alone does not tell (see [Limit.Durable]). Any other soft limit admits everything, so
// each part is the whole.
//
// Each part of a leaky bucket has one unit in service, so p parts can admit Burst+p units
// at once. Their long-term rate stays within Count.
func (l *Limit) Part(k, n int) (part Limit, ok bool) {
	part = *l
	switch {
	case l.Durable: // its usage is unknown without the owner
		return part, false
	case l.Soft:
		return part, true
	case k < 1:
		part.Count = 0
		return part, false
	case k >= n:
		return part, l.Capacity() > 0
	}

	part.Count = scaleDown(l.Count, k, n)
	if !l.Algorithm.isBucket() {
		return part, part.Count > 0
	}

	queues := l.Algorithm.Properties().Queues
	burst := l.Burst
	if !queues {
		burst = l.Capacity()
	}
	part.Burst = scaleDown(burst, k, n)

	// A token bucket needs room for a token. A leaky bucket works without a queue, if it has a count.
	tooSmall := part.Burst < 1 && (!queues || part.Count < 1)
	if l.Count <= 0 || tooSmall {
		return part, false
	}

	if part.Count < 1 {
		// For example, a third of 2 per second is 2 per 3 seconds.
		part.Count = l.Count * int64(k) // cannot overflow: it is less than n
		part.Period = stretchPeriod(l.Period, n)
	}
	return part, true
}

// scaleDown returns units*k/n, rounded down, for k from 1 to n. Negative units count as 0.
func scaleDown(units int64, k, n int) int64 {
	part, _ := mul128(uint64(max(units, 0)), uint64(k)).quoRem(uint64(n))
	return int64(part)
}

// stretchPeriod returns n*period, capped at maxPeriod.
func stretchPeriod(period time.Duration, n int) time.Duration {
	p := mul128(uint64(max(period, 0)), uint64(n))
	return time.Duration(p.atMost(uint128{lo: maxPeriod}).lo)
}

// WindowEnd returns the time from now until l's current window ends. It returns one period
// for a limit that has no windows or uses [AlignFirst].
func (l *Limit) WindowEnd(now Instant) time.Duration {
	wall := now.clamp().Wall
	period := int64(l.params().period)
	switch algorithm := l.Algorithm.Properties(); {
	case algorithm.Windowed:
		return time.Duration(l.windowEnd(wall) - wall)
	case algorithm.Fades:
		return time.Duration(epochStart(wall, period) + period - wall)
	default:
		return time.Duration(period)
	}
}
