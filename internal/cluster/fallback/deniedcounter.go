package fallback

import (
	"time"

	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/keyspace"
	"github.com/murmurate/murmurate/limiter"
)

// A plain counter has no limit, but some operations bring one. If the owner's answer exceeds that, the
// share remembers the counter until it expires, and this node's copy starts from there.

// lowersCounter reports whether op can lower a counter, or end it sooner.
func lowersCounter(op counter.Op) bool {
	switch op.Kind {
	case counter.Get:
		return false
	case counter.Add, counter.Throttle, counter.Merge:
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
	state := counter.State{Value: last.Result.Value, End: millis(askedWall) + last.Result.TTL, Expires: true}
	if last.Kind == counter.Throttle {
		state.Value += askedWall // the result is the debt, and the counter holds the time when it ends
	}
	if last.Result.TTL <= 0 {
		state = counter.State{} // without an expiry, there is no retry time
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
			k.counter = counter.State{}
		}
	})
}

// raiseCopy raises this node's copy of a counter to the value at which its owner has denied it. now is
// Instant.Wall.
func (d *denials) raiseCopy(subject limiter.Subject, local *counter.Local, now int64) {
	d.visit(subject, func(k *deniedKey) {
		if ttl := k.counter.End - millis(now); ttl > 0 {
			local.Refresh(counter.Result{Value: k.counter.Value, TTL: ttl}, now)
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
		s.denials.visit(subject, func(k *deniedKey) { k.counter = counter.State{} })
	}
}

func millis(ns int64) int64 { return ns / int64(time.Millisecond) }
