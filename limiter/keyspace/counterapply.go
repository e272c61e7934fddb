package keyspace

import (
	"math"
	"time"
)

const nsPerMs = int64(time.Millisecond)

// CounterState is a counter. The zero value is a missing one.
type CounterState struct {
	Value int64
	// End is the Unix time, in ms, from which the counter is missing.
	End int64
	// Expires says that End is an expiry that a caller gave, and not the maximum life.
	Expires bool
}

func (s CounterState) exists(now int64) bool { return s.End > now/nsPerMs }

// Outranks reports whether a merge at now keeps s rather than other, as when both sides of a
// network split have counted. It prefers a counter that exists, then one with an expiry, then the
// higher value, and then the later end.
func (s CounterState) Outranks(other CounterState, now int64) bool {
	switch {
	case s.exists(now) != other.exists(now):
		return s.exists(now)
	case s.Expires != other.Expires:
		return s.Expires
	case s.Value != other.Value:
		return s.Value > other.Value
	}
	return s.End > other.End
}

// Apply runs op on s at now, in Unix ns, and returns the next state.
func (op *CounterOp) Apply(s CounterState, now int64) (CounterState, CounterResult) {
	r := CounterResult{Existed: s.exists(now)}
	if !r.Existed {
		s = CounterState{}
	}
	r.Before = s.Value
	switch op.Kind {
	case OpGet:
		r.Applied = true
	case OpAdd:
		s, r.Applied = op.add(s, now)
	case OpSet:
		s, r.Applied = op.set(s, now)
	case OpExpire:
		if r.Existed {
			s, r.Applied = op.expire(s, now)
		}
	case OpDelete:
		s = CounterState{}
		r.Applied = r.Existed
	case OpThrottle:
		s, r.Applied = op.throttle(s, now)
	case OpMerge:
		s = op.merge(s, now)
		r.Applied = true
	}
	r.Value = s.Value
	if op.Kind == OpThrottle {
		r.Value = s.debt(now)
	}
	switch {
	case !s.exists(now):
		s = CounterState{}
		r.TTL = MissingCounter
	case s.Expires:
		r.TTL = s.End - now/nsPerMs
	default:
		r.TTL = NoExpiry
	}
	return s, r
}

func (op *CounterOp) add(s CounterState, now int64) (CounterState, bool) {
	low := int64(math.MinInt64)
	high := int64(math.MaxInt64)
	if op.Flags&Bounded != 0 {
		low = op.Min
		high = op.Max
	}
	sum, exact := addClamped(s.Value, op.Value)
	if (!exact || sum < low || sum > high) && op.Flags&Saturate == 0 {
		return s, false
	}
	sum = min(max(sum, low), high)
	if applied := sum - s.Value; (applied < 0) != (sum < s.Value) {
		return s, false // the distance to the bound overflows
	}
	s.Value = sum
	if s.End == 0 {
		s.End = op.endOfLife(now)
	}
	s, _ = op.expire(s, now)
	return s, true
}

func (op *CounterOp) set(s CounterState, now int64) (CounterState, bool) {
	if exists := s.End != 0; (exists && op.Flags&IfMissing != 0) || (!exists && op.Flags&IfExists != 0) {
		return s, false
	}
	s.Value = op.Value
	if !s.Expires {
		s.End = op.endOfLife(now)
	}
	s, _ = op.expire(s, now)
	return s, true
}

// expire gives s the expiry of op, and reports whether the conditions of op allow that.
func (op *CounterOp) expire(s CounterState, now int64) (CounterState, bool) {
	if op.Expiry.When == KeepExpiry {
		return s, true
	}
	current := int64(math.MaxInt64)
	end := op.Expiry.end(now)
	if s.Expires {
		current = s.End
	}
	switch f := op.Flags; {
	case f&IfNoExpiry != 0 && s.Expires, f&IfExpiry != 0 && !s.Expires,
		f&IfLater != 0 && end <= current, f&IfEarlier != 0 && end >= current:
		return s, false
	case op.Expiry.When != ExpireNever:
		s.End = end
		s.Expires = true
	case s.Expires:
		s.End = op.endOfLife(now)
		s.Expires = false
	}
	return s, true
}

// end returns the expiry in Unix ms.
func (e Expiry) end(now int64) int64 {
	ms := now / nsPerMs
	end := e.Millis
	switch e.When {
	case KeepExpiry, ExpireNever:
		return math.MaxInt64
	case ExpireAfter:
		end, _ = addClamped(ms, e.Millis)
	case ExpireAt:
	case ExpireAtWindowEnd:
		end, _ = addClamped(ms-ms%e.Millis, e.Millis)
	case ExpireAtMonthEnd:
		year, month, _ := time.UnixMilli(ms).UTC().Date()
		end = time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	}
	return min(end, MaxExpiry)
}

func (op *CounterOp) endOfLife(now int64) int64 {
	if op.MaxLife == 0 {
		return now/nsPerMs + DefaultMaxLife
	}
	return Expiry{ExpireAfter, op.MaxLife}.end(now)
}

// debt returns how far a throttle's time is ahead of now, in ns.
func (s CounterState) debt(now int64) int64 { return max(s.Value, now) - now }

func (op *CounterOp) throttle(s CounterState, now int64) (CounterState, bool) {
	debt, exact := addClamped(s.debt(now), op.Value)
	if !exact || debt > op.Max {
		return s, false
	}
	return withDebt(debt, now), true
}

// withDebt returns the state of a throttle that owes debt ns.
func withDebt(debt, now int64) CounterState {
	if debt <= 0 {
		return CounterState{}
	}
	due, _ := addClamped(now, debt)
	return CounterState{Value: due, End: (due-1)/nsPerMs + 1, Expires: true}
}

// addClamped returns a+b, or the end of int64 that the sum passes.
func addClamped(a, b int64) (sum int64, exact bool) {
	sum = a + b
	switch {
	case b > 0 && sum < a:
		return math.MaxInt64, false
	case b < 0 && sum > a:
		return math.MinInt64, false
	}
	return sum, true
}
