package keyspace

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// start is half a second after 12:00 UTC on 15 February 2028.
var start = time.Date(2028, 2, 15, 12, 0, 0, 5e8, time.UTC).UnixNano()

func at(d time.Duration) int64 { return start + int64(d) }

func after(ms int64) Expiry { return Expiry{When: ExpireAfter, Millis: ms} }

func add(n int64) CounterOp { return CounterOp{Kind: OpAdd, Value: n} }

func expire(ms int64, f OpFlags) CounterOp {
	return CounterOp{Kind: OpExpire, Expiry: after(ms), Flags: f}
}

func TestOperations(t *testing.T) {
	type step struct {
		at         time.Duration
		op         CounterOp
		applied    bool
		value, ttl int64
	}
	bounded := func(n int64, f OpFlags) CounterOp {
		return CounterOp{Kind: OpAdd, Value: n, Flags: Bounded | IfNoExpiry | f, Max: 10, Expiry: after(1000)}
	}
	throttle := func(d time.Duration) CounterOp {
		return CounterOp{Kind: OpThrottle, Value: int64(d), Max: int64(3 * time.Second)}
	}
	for name, steps := range map[string][]step{
		"the classic pattern": {
			{0, add(1), true, 1, NoExpiry}, {0, expire(1000, 0), true, 1, 1000},
			{999 * time.Millisecond, add(1), true, 2, 1}, {time.Second, add(1), true, 1, NoExpiry},
		},
		"additions do not prolong the maximum life": {
			{0, add(1), true, 1, NoExpiry}, {23 * time.Hour, add(1), true, 2, NoExpiry}, {24 * time.Hour, CounterOp{}, true, 0, MissingCounter},
		},
		"an expiry outlasts the maximum life": {
			{0, CounterOp{Kind: OpAdd, MaxLife: 5}, true, 0, NoExpiry}, {0, expire(9000, 0), true, 0, 9000}, {time.Second, CounterOp{}, true, 0, 8000},
			{time.Second, CounterOp{Kind: OpExpire, Expiry: Expiry{When: ExpireNever}, MaxLife: 5}, true, 0, NoExpiry}, {2 * time.Second, CounterOp{}, true, 0, MissingCounter},
		},
		"overflow": {
			{0, add(math.MaxInt64), true, math.MaxInt64, NoExpiry}, {0, add(1), false, math.MaxInt64, NoExpiry},
			{0, CounterOp{Kind: OpAdd, Value: 1, Flags: Saturate}, true, math.MaxInt64, NoExpiry},
		},
		"bounds": {
			{0, bounded(11, 0), false, 0, MissingCounter}, {0, bounded(8, 0), true, 8, 1000},
			{time.Millisecond, bounded(3, 0), false, 8, 999}, {time.Millisecond, bounded(3, Saturate), true, 10, 999},
		},
		"conditions on the expiry": {
			{0, expire(5, 0), false, 0, MissingCounter}, {0, add(1), true, 1, NoExpiry},
			{0, expire(5, IfLater), false, 1, NoExpiry}, {0, expire(5, IfExpiry), false, 1, NoExpiry},
			{0, expire(5, IfEarlier), true, 1, 5}, {0, expire(9, IfNoExpiry), false, 1, 5},
			{0, expire(5, IfLater), false, 1, 5}, {0, expire(0, 0), true, 1, MissingCounter},
		},
		"windows": {
			{0, CounterOp{Kind: OpAdd, Expiry: Expiry{When: ExpireAtWindowEnd, Millis: 60_000}}, true, 0, 59_500},
			{0, CounterOp{Kind: OpAdd, Expiry: Expiry{When: ExpireAtMonthEnd}}, true, 0, (14*24+12)*3_600_000 - 500},
		},
		"throttle": {
			{0, throttle(2 * time.Second), true, 2e9, 2000}, {0, throttle(2 * time.Second), false, 2e9, 2000},
			{time.Second, throttle(2 * time.Second), true, 3e9, 3000}, {time.Second, throttle(-time.Hour), true, 0, MissingCounter},
		},
	} {
		var s CounterState
		for i, want := range steps {
			var r CounterResult
			s, r = want.op.Apply(s, at(want.at))
			if r.Applied != want.applied || r.Value != want.value || r.TTL != want.ttl {
				t.Errorf("%s, step %d: got %+v, want %+v", name, i, r, want)
			}
		}
	}
}

// tell gives the owner's counter what l has pending at d, and reads it.
func tell(l *LocalCounter, owner CounterState, d time.Duration) CounterResult {
	if op, due := l.Pending(at(d)); due {
		owner, _ = op.Apply(owner, at(d))
	}
	_, r := new(CounterOp).Apply(owner, at(d))
	return r
}

func TestReconciling(t *testing.T) {
	build := func(ops ...CounterOp) (s CounterState) {
		for _, op := range ops {
			s, _ = op.Apply(s, start)
		}
		return s
	}
	window := build(add(40), expire(60_000, 0))
	bare := build(add(1))
	set := func(n int64, f OpFlags) CounterOp {
		return CounterOp{Kind: OpSet, Value: n, Flags: f, Expiry: after(9000)}
	}
	throttle := CounterOp{Kind: OpThrottle, Value: 4e9, Max: 1e12}
	for name, c := range map[string]struct {
		owner      CounterState
		local      []CounterOp
		at         time.Duration
		value, ttl int64
	}{
		"additions add up, and the owner's expiry stays": {window, []CounterOp{add(1), expire(90_000, 0), add(2)}, time.Second, 43, 59_000},
		"a new counter brings its expiry":                {CounterState{}, []CounterOp{add(1), expire(9000, 0)}, time.Second, 1, 8000},
		"an ended window is dropped":                     {window, []CounterOp{add(1), expire(500, 0)}, time.Second, 40, 59_000},
		"the expiry of the owner's first addition":       {bare, []CounterOp{expire(9000, 0)}, time.Second, 1, 8000},
		"that expiry has passed":                         {bare, []CounterOp{expire(500, 0)}, time.Second, 0, MissingCounter},
		"an expiry creates nothing":                      {CounterState{}, []CounterOp{expire(9000, 0)}, 0, 0, MissingCounter},
		"a deletion":                                     {window, []CounterOp{add(1), {Kind: OpDelete}}, 0, 0, MissingCounter},
		"additions after a deletion":                     {window, []CounterOp{{Kind: OpDelete}, add(2)}, 0, 2, NoExpiry},
		"a value that was set":                           {window, []CounterOp{add(5), set(7, 0), add(1)}, 0, 8, 9000},
		"an initial value, if the owner has none":        {CounterState{}, []CounterOp{set(100, IfMissing), add(-1)}, 0, 99, 9000},
		"an initial value, if the owner has one":         {window, []CounterOp{set(100, IfMissing), add(-1)}, 0, 39, 60_000},
		"what a throttle has not drained":                {build(throttle), []CounterOp{throttle}, time.Second, at(7 * time.Second), 6000},
		"reads":                                          {window, []CounterOp{{}}, 0, 40, 60_000},
	} {
		var l LocalCounter
		for _, op := range c.local {
			l.Apply(op, start, false)
		}
		if r := tell(&l, c.owner, c.at); r.Value != c.value || r.TTL != c.ttl {
			t.Errorf("%s: got %d for %d ms, want %d for %d ms", name, r.Value, r.TTL, c.value, c.ttl)
		}
	}
}

func TestACounterCreatedWithoutItsOwnerLivesBriefly(t *testing.T) {
	var l LocalCounter
	l.Apply(add(1), start, false)
	op, _ := l.Pending(start)
	if s, _ := op.Apply(CounterState{}, start); s.End != start/1e6+LocalLife {
		t.Errorf("it ends after %d ms", s.End-start/1e6)
	}
}

func TestUnsureAdditions(t *testing.T) {
	l := NewLocalCounter(CounterResult{Value: 1, TTL: NoExpiry}, start) // the replica has the first addition already
	if r := l.Apply(add(1), start, true); r.Value != 1 {
		t.Errorf("the first caller is told %d", r.Value)
	}
	l.Apply(add(10), start, false)
	if r := tell(&l, CounterState{}, 0); r.Value != 11 {
		t.Errorf("without a late answer the owner is told %d, want 11", r.Value)
	}
	l.Discount(add(1), CounterResult{Applied: true, Value: 1, TTL: NoExpiry}, start, start)
	if r := tell(&l, CounterState{}, 0); r.Value != 10 {
		t.Errorf("after the late answer the owner is told %d, want 10", r.Value)
	}
}

// However often a copy is refreshed, it shows at least its own additions and never more than
// all that were made, and the owner ends up with exactly those.
func TestRefreshNeverOvercounts(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var (
			l          LocalCounter
			owner      CounterState
			own, total int64
			late       []CounterResult
		)
		op := CounterOp{Kind: OpAdd, Value: 1, Expiry: Expiry{When: ExpireAtWindowEnd, Millis: 60_000}}
		for range 50 {
			switch random.IntN(4) {
			case 0:
				owner, _ = op.Apply(owner, start)
				total++
			case 1: // the owner's answer is late
				var r CounterResult
				owner, r = op.Apply(owner, start)
				l.Apply(op, start, true)
				late = append(late, r)
				own++
				total++
			case 2:
				l.Apply(op, start, false)
				own++
				total++
			case 3:
				_, r := new(CounterOp).Apply(owner, start)
				l.Refresh(r, start)
				if l.Get(start).Value != total {
					t.Fatalf("seed %d: refreshed to %d of %d", seed, l.Get(start).Value, total)
				}
			}
			if got := l.Get(start).Value; got < own || got > total {
				t.Fatalf("seed %d: the copy has %d, want %d to %d", seed, got, own, total)
			}
		}
		for _, r := range late {
			l.Discount(op, r, start, start)
		}
		if got := tell(&l, owner, 0).Value; got != total {
			t.Fatalf("seed %d: the owner has %d of %d", seed, got, total)
		}
	}
}
