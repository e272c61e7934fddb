package limiter

import "time"

// DefaultMaxDebt returns the longest wait that a [Settle] can cause in a bucket
// when [TableOptions.MaxDebt] is not set: the longer of 30 days and ten periods.
func (l *Limit) DefaultMaxDebt() time.Duration {
	tenPeriods := mul128(10, l.params().period).durationUp(1) // saturates instead of overflowing
	return max(30*24*time.Hour, tenPeriods)
}

// maxDebt returns TableOptions.MaxDebt, or l's default if that is unset.
func (s *shard) maxDebt(l *Limit) time.Duration {
	if s.budget.maxDebt > 0 {
		return s.budget.maxDebt
	}
	return l.DefaultMaxDebt()
}

// cappedCost returns the part of c.Cost that a settlement may add to its counter
// without exceeding the debt cap. Only buckets have a cap: other algorithms
// forget a debt within two periods.
func (s *shard) cappedCost(now Instant, subject Subject, c *Charge) int64 {
	t := c.Limit.params()
	if !c.Limit.Algorithm.isBucket() || t.count == 0 {
		return c.Cost
	}

	// A call of cost 1 passes when the debt has drained to capacity-1 units. So the debt may exceed
	// the capacity by what drains during the longest wait, less one unit. The subtraction stops at 0:
	// however short the wait is, a settlement can empty the bucket.
	drainedInWait := mul128(uint64(s.maxDebt(c.Limit)), t.count)
	oneUnit := uint128{lo: t.period}
	overdraft := drainedInWait.sub(oneUnit)
	ceiling := mul128(t.capacity, t.period).add(overdraft)

	var debt uint128
	if i := s.find(subject, c); i >= 0 {
		debt = s.cells.at(i).visibleBucket(t).debtAt(now.Mono, t)
	}

	room, _ := ceiling.sub(debt).quoRem(t.period)
	return int64(min(uint64(c.Cost), room))
}
