package counter

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// start is half a second after 12:00 UTC on 15 February 2028.
var start = time.Date(2028, 2, 15, 12, 0, 0, 5e8, time.UTC).UnixNano()

func at(d time.Duration) int64 { return start + int64(d) }

func after(ms int64) Expiry { return Expiry{When: After, Millis: ms} }

func add(n int64) Op { return Op{Kind: Add, Value: n} }

func expire(ms int64, f Flags) Op { return Op{Kind: Expire, Expiry: after(ms), Flags: f} }

func TestOperations(t *testing.T) {
	type step struct {
		at         time.Duration
		op         Op
		applied    bool
		value, ttl int64
	}
	bounded := func(n int64, f Flags) Op {
		return Op{Kind: Add, Value: n, Flags: Bounded | IfNoExpiry | f, Max: 10, Expiry: after(1000)}
	}
	throttle := func(d time.Duration) Op { return Op{Kind: Throttle, Value: int64(d), Max: int64(3 * time.Second)} }
	for name, steps := range map[string][]step{
		"the classic pattern": {
			{0, add(1), true, 1, NoExpiry}, {0, expire(1000, 0), true, 1, 1000},
			{999 * time.Millisecond, add(1), true, 2, 1}, {time.Second, add(1), true, 1, NoExpiry},
		},
		"additions do not prolong the maximum life": {
			{0, add(1), true, 1, NoExpiry}, {23 * time.Hour, add(1), true, 2, NoExpiry}, {24 * time.Hour, Op{}, true, 0, Missing},
		},
		"an expiry outlasts the maximum life": {
			{0, Op{Kind: Add, MaxLife: 5}, true, 0, NoExpiry}, {0, expire(9000, 0), true, 0, 9000}, {time.Second, Op{}, true, 0, 8000},
			{time.Second, Op{Kind: Expire, Expiry: Expiry{When: Never}, MaxLife: 5}, true, 0, NoExpiry}, {2 * time.Second, Op{}, true, 0, Missing},
		},
		"overflow": {
			{0, add(math.MaxInt64), true, math.MaxInt64, NoExpiry}, {0, add(1), false, math.MaxInt64, NoExpiry},
			{0, Op{Kind: Add, Value: 1, Flags: Saturate}, true, math.MaxInt64, NoExpiry},
		},
		"bounds": {
			{0, bounded(11, 0), false, 0, Missing}, {0, bounded(8, 0), true, 8, 1000},
			{time.Millisecond, bounded(3, 0), false, 8, 999}, {time.Millisecond, bounded(3, Saturate), true, 10, 999},
		},
		"conditions on the expiry": {
			{0, expire(5, 0), false, 0, Missing}, {0, add(1), true, 1, NoExpiry},
			{0, expire(5, IfLater), false, 1, NoExpiry}, {0, expire(5, IfExpiry), false, 1, NoExpiry},
			{0, expire(5, IfEarlier), true, 1, 5}, {0, expire(9, IfNoExpiry), false, 1, 5},
			{0, expire(5, IfLater), false, 1, 5}, {0, expire(0, 0), true, 1, Missing},
		},
		"windows": {
			{0, Op{Kind: Add, Expiry: Expiry{When: WindowEnd, Millis: 60_000}}, true, 0, 59_500},
			{0, Op{Kind: Add, Expiry: Expiry{When: MonthEnd}}, true, 0, (14*24+12)*3_600_000 - 500},
		},
		"throttle": {
			{0, throttle(2 * time.Second), true, 2e9, 2000}, {0, throttle(2 * time.Second), false, 2e9, 2000},
			{time.Second, throttle(2 * time.Second), true, 3e9, 3000}, {time.Second, throttle(-time.Hour), true, 0, Missing},
		},
	} {
		var s State
		for i, want := range steps {
			var r Result
			s, r = want.op.Apply(s, at(want.at))
			if r.Applied != want.applied || r.Value != want.value || r.TTL != want.ttl {
				t.Errorf("%s, step %d: got %+v, want %+v", name, i, r, want)
			}
		}
	}
}

// tell gives the owner's counter what l has pending at d, and reads it.
func tell(l *Local, owner State, d time.Duration) Result {
	if op, due := l.Pending(at(d)); due {
		owner, _ = op.Apply(owner, at(d))
	}
	_, r := new(Op).Apply(owner, at(d))
	return r
}

func TestReconciling(t *testing.T) {
	build := func(ops ...Op) (s State) {
		for _, op := range ops {
			s, _ = op.Apply(s, start)
		}
		return s
	}
	window := build(add(40), expire(60_000, 0))
	bare := build(add(1))
	set := func(n int64, f Flags) Op { return Op{Kind: Set, Value: n, Flags: f, Expiry: after(9000)} }
	throttle := Op{Kind: Throttle, Value: 4e9, Max: 1e12}
	for name, c := range map[string]struct {
		owner      State
		local      []Op
		at         time.Duration
		value, ttl int64
	}{
		"additions add up, and the owner's expiry stays": {window, []Op{add(1), expire(90_000, 0), add(2)}, time.Second, 43, 59_000},
		"a new counter brings its expiry":                {State{}, []Op{add(1), expire(9000, 0)}, time.Second, 1, 8000},
		"an ended window is dropped":                     {window, []Op{add(1), expire(500, 0)}, time.Second, 40, 59_000},
		"the expiry of the owner's first addition":       {bare, []Op{expire(9000, 0)}, time.Second, 1, 8000},
		"that expiry has passed":                         {bare, []Op{expire(500, 0)}, time.Second, 0, Missing},
		"an expiry creates nothing":                      {State{}, []Op{expire(9000, 0)}, 0, 0, Missing},
		"a deletion":                                     {window, []Op{add(1), {Kind: Delete}}, 0, 0, Missing},
		"additions after a deletion":                     {window, []Op{{Kind: Delete}, add(2)}, 0, 2, NoExpiry},
		"a value that was set":                           {window, []Op{add(5), set(7, 0), add(1)}, 0, 8, 9000},
		"an initial value, if the owner has none":        {State{}, []Op{set(100, IfMissing), add(-1)}, 0, 99, 9000},
		"an initial value, if the owner has one":         {window, []Op{set(100, IfMissing), add(-1)}, 0, 39, 60_000},
		"what a throttle has not drained":                {build(throttle), []Op{throttle}, time.Second, at(7 * time.Second), 6000},
		"reads":                                          {window, []Op{{}}, 0, 40, 60_000},
	} {
		var l Local
		for _, op := range c.local {
			l.Apply(op, start, false)
		}
		if r := tell(&l, c.owner, c.at); r.Value != c.value || r.TTL != c.ttl {
			t.Errorf("%s: got %d for %d ms, want %d for %d ms", name, r.Value, r.TTL, c.value, c.ttl)
		}
	}
}

func TestACounterCreatedWithoutItsOwnerLivesBriefly(t *testing.T) {
	var l Local
	l.Apply(add(1), start, false)
	op, _ := l.Pending(start)
	if s, _ := op.Apply(State{}, start); s.End != start/1e6+LocalLife {
		t.Errorf("it ends after %d ms", s.End-start/1e6)
	}
}

func TestUnsureAdditions(t *testing.T) {
	l := NewLocal(Result{Value: 1, TTL: NoExpiry}, start) // the replica has the first addition already
	if r := l.Apply(add(1), start, true); r.Value != 1 {
		t.Errorf("the first caller is told %d", r.Value)
	}
	l.Apply(add(10), start, false)
	if r := tell(&l, State{}, 0); r.Value != 11 {
		t.Errorf("without a late answer the owner is told %d, want 11", r.Value)
	}
	l.Discount(add(1), Result{Applied: true, Value: 1, TTL: NoExpiry}, start, start)
	if r := tell(&l, State{}, 0); r.Value != 10 {
		t.Errorf("after the late answer the owner is told %d, want 10", r.Value)
	}
}

// However often a copy is refreshed, it shows at least its own additions and never more than
// all that were made, and the owner ends up with exactly those.
func TestRefreshNeverOvercounts(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var (
			l          Local
			owner      State
			own, total int64
			late       []Result
		)
		op := Op{Kind: Add, Value: 1, Expiry: Expiry{When: WindowEnd, Millis: 60_000}}
		for range 50 {
			switch random.IntN(4) {
			case 0:
				owner, _ = op.Apply(owner, start)
				total++
			case 1: // the owner's answer is late
				var r Result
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
				_, r := new(Op).Apply(owner, start)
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
