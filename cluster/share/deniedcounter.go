package share

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// A plain counter has no limit, but some operations bring one. If the owner's answer exceeds that, the
// share remembers the counter until it expires, and this node's copy starts from there.

// lowersCounter reports whether op can lower a counter, or end it sooner.
func lowersCounter(op keyspace.CounterOp) bool {
	switch op.Kind {
	case keyspace.OpGet:
		return false
	case keyspace.OpAdd, keyspace.OpThrottle, keyspace.OpMerge:
		return op.Value < 0
	default:
		return true
	}
}

// hearCounter is [Share.Heard] for an Update that its owner has answered.
func (s *Share) hearCounter(call *limiter.Call, asked, now int64) {
	denied := false
	for i := range call.Counter {
		denied = denied || call.Counter[i].Denied()
	}
	if !denied && !s.denials.mayHave(call.Subject) {
		return
	}

	// Durations count from the start of the call, because the owner cannot have decided earlier.
	clock := s.clock.Now()
	askedWall := clock.Wall - (clock.Mono - asked)
	last := &call.Counter[len(call.Counter)-1]
	state := keyspace.CounterState{Value: last.Result.Value, End: millis(askedWall) + last.Result.TTL, Expires: true}
	if last.Kind == keyspace.OpThrottle {
		state.Value += askedWall // the result is the debt, and the counter holds the time when it ends
	}
	if last.Result.TTL <= 0 {
		state = keyspace.CounterState{} // without an expiry, there is no retry time
	}

	if denied && state.Expires {
		s.denials.store(call, asked, now, func(k *deniedKey) { k.counter = state })
		return
	}
	s.denials.visit(call.Subject, func(k *deniedKey) {
		if asked >= k.heardAt { // otherwise the calls overlapped, and the denial may be the newer answer
			k.counter = state
		}
	})
}

// refuteCounter forgets a denied counter if it had a lower value at asOf (Instant.Mono) or later.
func (d *denials) refuteCounter(subject limiter.Subject, value, asOf int64) {
	d.visit(subject, func(k *deniedKey) {
		if asOf >= k.heardAt && value < k.counter.Value {
			k.counter = keyspace.CounterState{}
		}
	})
}

// raiseCopy raises this node's copy of a counter to the value at which its owner has denied it. now is
// Instant.Wall.
func (d *denials) raiseCopy(subject limiter.Subject, local *keyspace.LocalCounter, now int64) {
	d.visit(subject, func(k *deniedKey) {
		if ttl := k.counter.End - millis(now); ttl > 0 {
			local.Refresh(keyspace.CounterResult{Value: k.counter.Value, TTL: ttl}, now)
		}
	})
}

// forgetCountersOf forgets the denied counters among a program's keys, which it may delete or replace.
func (s *Share) forgetCountersOf(call *limiter.Call) {
	if call.Program.Action == keyspace.Flush {
		s.PurgeDenials(limiter.OriginRedis)
	}
	for _, key := range call.Program.Keys {
		subject := limiter.Subject{Hi: key, Lo: call.Subject.Lo}
		s.denials.visit(subject, func(k *deniedKey) { k.counter = keyspace.CounterState{} })
	}
}

func millis(ns int64) int64 { return ns / int64(time.Millisecond) }
