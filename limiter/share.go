package limiter

import "time"

// Share is the part of one of n members: [Limit.Part] of 1 in n. n below 2 gives
// l itself.
func (l *Limit) Share(n int) (share Limit, ok bool) { return l.Part(1, n) }

// Part is k n-ths of l: what k of n members may spend together that pledge
// their shares to one of them. However the n are divided into such groups, all
// parts together stay within the limit. ok is false if the part admits nothing,
// ever; so it is for k below 1. k of n or more gives l itself.
//
// Count and burst are divided and rounded down; the part of a token bucket
// without a burst of its own holds its part of the count. A bucket with less
// than one unit per period for the part, but at least one of burst, keeps its
// exact rate by a longer period: k x count units per n periods. Such a period
// can exceed [MaxPeriod], so do not validate a part. None is longer than 146
// years.
//
// A durable limit has no parts: it must never be exceeded, not even while its
// owner is out of reach.
//
// A leaky bucket's parts serve one unit each where the whole serves one: at
// one instant p of them can admit up to burst + p units, in the long run no more
// than its count.
func (l *Limit) Part(k, n int) (part Limit, ok bool) {
	part = *l
	switch {
	case l.Durable: // what its counter holds is on the owner's disk, and nowhere else
		return part, false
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
	burst := l.Burst
	if l.Algorithm == TokenBucket {
		burst = l.Capacity()
	}
	part.Burst = scaleDown(burst, k, n)
	switch {
	case l.Count <= 0 || part.Burst < 1 && (l.Algorithm == TokenBucket || part.Count < 1):
		return part, false
	case part.Count < 1:
		part.Count = l.Count * int64(k) // less than n
		part.Period = stretchPeriod(l.Period, n)
	}
	return part, true
}

// divide is k n-ths of units, rounded down, for k from 1 to n. Of less than
// nothing it is nothing.
func scaleDown(units int64, k, n int) int64 {
	part, _ := mul128(uint64(max(units, 0)), uint64(k)).quoRem(uint64(n))
	return int64(part)
}

// stretch is n times the period, or the longest there is.
func stretchPeriod(period time.Duration, n int) time.Duration {
	p := mul128(uint64(max(period, 0)), uint64(n))
	return time.Duration(p.atMost(uint128{lo: maxPeriod}).lo)
}

// WindowEnd is the rest of l's window at now. A limit that counts
// continuously, or whose window the first call opens, has the rest of one
// period.
func (l *Limit) WindowEnd(now Instant) time.Duration {
	wall := now.clamp().Wall
	period := int64(l.params().period)
	switch l.Algorithm {
	case FixedWindow, Quota:
		return time.Duration(l.windowEnd(wall) - wall)
	case SlidingWindow:
		return time.Duration(epochStart(wall, period) + period - wall)
	default:
		return time.Duration(period)
	}
}
