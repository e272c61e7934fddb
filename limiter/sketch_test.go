package limiter_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/internal/limits/billinganchor"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// sketchable lists the algorithms that a full table can count in a sketch.
var sketchable = []limiter.Algorithm{limiter.TokenBucket, limiter.LeakyBucket, limiter.FixedWindow, limiter.SlidingWindow}

// fullTable returns a full table with one counter for each of the given lifetimes.
func fullTable(t *testing.T, lifetimes ...time.Duration) *limiter.Table {
	t.Helper()
	table := limiter.NewTable(limiter.TableOptions{MaxKeys: len(lifetimes)})
	for i, period := range lifetimes {
		do(t, table, minuteStart, callOf(limiter.Take, subject(i+1), &limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1, Period: period}, 1))
	}
	return table
}

func TestUntrackedKeyInAFullTable(t *testing.T) {
	t.Parallel()
	for _, a := range sketchable {
		table := fullTable(t, time.Minute)
		l := &limiter.Limit{Name: "l", Algorithm: a, Count: 10, Period: time.Hour, Burst: burstOf(a, 9)}
		want := func(when string, r limiter.Result, allowed bool, remaining int64, source limiter.Source) {
			t.Helper()
			if r.Allowed != allowed || r.Remaining != remaining || r.Source != source {
				t.Errorf("%v: %s: %+v", a, when, r)
			}
		}
		ask := func(op limiter.Op, after time.Duration, cost int64) limiter.Result {
			return do(t, table, minuteStart+int64(after), callOf(op, testSubject, l, cost))
		}
		want("a peek at an unused key", ask(limiter.Peek, 0, 1), true, 10, limiter.SourceOwner)
		want("a take", ask(limiter.Take, 0, 7), true, 3, limiter.SourceSketch)
		want("too much", ask(limiter.Take, 0, 4), false, 3, limiter.SourceSketch)
		want("a peek", ask(limiter.Peek, 0, 3), true, 3, limiter.SourceSketch)
		if err := table.Do(limiter.At(minuteStart), callOf(limiter.Reset, testSubject, l, 1), make([]limiter.Result, 1)); !errors.Is(err, limiter.ErrFull) {
			t.Errorf("%v: a reset without room: %v", a, err)
		}
		want("the rest", ask(limiter.Take, 0, 3), true, 0, limiter.SourceSketch)
		const later = 2 * time.Minute // there is room now
		want("what was spent stays", ask(limiter.Take, later, 1), false, 0, limiter.SourceSketch)
		want("a reset with room", ask(limiter.Reset, later, 1), true, 10, limiter.SourceOwner)
		want("a take after it", ask(limiter.Take, later, 1), true, 9, limiter.SourceOwner)
	}
}

// When an untracked key gets a slot, by any operation, its counter starts from the sketch's
// estimate.
func TestNewSlotStartsFromSketchEstimate(t *testing.T) {
	t.Parallel()
	for _, a := range sketchable {
		for _, op := range []limiter.Op{limiter.Take, limiter.Acquire, limiter.Confirm} {
			table := fullTable(t, time.Minute)
			l := &limiter.Limit{Name: "l", Algorithm: a, Count: 10, Period: 24 * time.Hour, Burst: burstOf(a, 9)}
			do(t, table, minuteStart, callOf(limiter.Take, testSubject, l, 7))
			call := callOf(op, testSubject, l, 2)
			call.Hold.Lo = 1
			call.Lease.Lo = 1
			call.TTL = time.Minute
			if r := do(t, table, minuteStart+int64(2*time.Minute), call); !r.Allowed || r.Remaining != 1 || r.Source != limiter.SourceOwner || table.Len() != 1 {
				t.Errorf("%v, op %d: %+v, %d counters", a, op, r, table.Len())
			}
		}
	}
}

// A call that a sketch cannot count is refused, and none of its limits is charged.
func TestFullTableRefusesUnsketchableCalls(t *testing.T) {
	t.Parallel()
	bucket := limiter.Charge{Limit: &limiter.Limit{Name: "bucket", Algorithm: limiter.TokenBucket, Count: 10, Period: time.Hour}, Cost: 1}
	other := func(change func(*limiter.Limit)) limiter.Call {
		l := limiter.Limit{Name: "other", Algorithm: limiter.FixedWindow, Count: 10, Period: time.Hour}
		change(&l)
		return limiter.Call{Charges: []limiter.Charge{bucket, {Limit: &l, Cost: 1}}}
	}
	cooling := bucket
	cooling.Cooldown = time.Minute
	for name, call := range map[string]limiter.Call{
		"a quota":               other(func(l *limiter.Limit) { l.Algorithm = limiter.Quota }),
		"a log":                 other(func(l *limiter.Limit) { l.Algorithm = limiter.SlidingLog }),
		"durable":               other(func(l *limiter.Limit) { l.Durable = true }),
		"aligned to first call": other(func(l *limiter.Limit) { l.Align = limiter.AlignFirst }),
		"a billing cycle": other(func(l *limiter.Limit) {
			l.Align = limiter.AlignCalendar
			l.Calendar = limiter.Day
			l.Anchor = billinganchor.Start{Month: time.May, Day: 1}.Anchor()
		}),
		"a bucket for 1000 years": other(func(l *limiter.Limit) {
			*l = limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1, Period: limiter.MaxPeriod, Burst: 1000}
		}),
		"a cooldown": {Charges: []limiter.Charge{cooling}},
		"a receipt":  {Charges: []limiter.Charge{bucket}, Receipt: limiter.ReceiptID{Lo: 1}},
		"a hold":     {Charges: []limiter.Charge{bucket}, Op: limiter.Hold, Hold: limiter.HoldID{Lo: 1}, Lapse: sec},
		"a lease":    {Charges: []limiter.Charge{bucket}, Op: limiter.Acquire, Lease: limiter.LeaseID{Lo: 1}, TTL: sec},
	} {
		table := fullTable(t, time.Minute)
		call.Subject = testSubject
		for i := range call.Charges {
			call.Charges[i].Tag = call.Charges[i].Limit.Tag()
		}
		if err := table.Do(limiter.At(minuteStart), &call, make([]limiter.Result, len(call.Charges))); !errors.Is(err, limiter.ErrFull) {
			t.Errorf("%s: %v", name, err)
		}
		if r := do(t, table, minuteStart, callOf(limiter.Peek, testSubject, bucket.Limit, 1)); r.Remaining != 10 {
			t.Errorf("%s was charged: %+v", name, r)
		}
	}
}

// A sketch forgets usage as soon as a counter would.
func TestSketchOfTheNextWindow(t *testing.T) {
	t.Parallel()
	for _, a := range sketchable {
		table := fullTable(t, 24*time.Hour)
		l := &limiter.Limit{Algorithm: a, Count: 10, Period: 10 * ms, Burst: burstOf(a, 9)}
		for i := range 100 { // more windows than a shard has sketches, with no sweep between them
			at := minuteStart + int64(i)*int64(20*ms)
			if r := do(t, table, at, callOf(limiter.Take, testSubject, l, 10)); !r.Allowed || r.Source != limiter.SourceSketch {
				t.Fatalf("%v: window %d: %+v", a, i, r)
			}
		}
	}
}

// Making room drops expired counters. If the sketch's estimate then denies one of them, the whole
// call is denied.
func TestExpiredCounterOfACallThatNeedsRoom(t *testing.T) {
	t.Parallel()
	table := fullTable(t, sec, sec, sec)
	old := &limiter.Limit{Name: "old", Algorithm: limiter.TokenBucket, Count: 10, Period: time.Hour}
	fresh := &limiter.Limit{Name: "fresh", Algorithm: limiter.FixedWindow, Count: 10, Period: time.Hour}
	do(t, table, minuteStart, callOf(limiter.Take, testSubject, old, 10))
	soon := minuteStart + int64(time.Minute)
	later := minuteStart + int64(10*time.Minute)
	do(t, table, soon, callOf(limiter.Reset, testSubject, old, 1))
	do(t, table, soon, callOf(limiter.Take, testSubject, old, 1))
	table.ForceRebuild()

	call := callOf(limiter.Take, testSubject, old, 5)
	results := make([]limiter.Result, 2)
	call.Charges = append(call.Charges, limiter.Charge{Limit: fresh, Tag: fresh.Tag(), Cost: 1})
	if err := table.Do(limiter.At(later), call, results); err != nil || results[0].Allowed {
		t.Errorf("%v, %+v", err, results)
	}
	if r := do(t, table, later, callOf(limiter.Peek, testSubject, fresh, 1)); r.Remaining != 10 {
		t.Errorf("charged by a call that was denied: %+v", r)
	}
}

// A call is all or nothing even if one of its limits has a slot and the others use sketches.
func TestSketchIsAllOrNothing(t *testing.T) {
	t.Parallel()
	table := limiter.NewTable(limiter.TableOptions{MaxKeys: 1})
	limits := []*limiter.Limit{{Name: "placed", Count: 10}, {Name: "rough", Count: 10}, {Name: "narrow", Count: 2}}
	call := &limiter.Call{Subject: testSubject}
	results := make([]limiter.Result, len(limits))
	for _, l := range limits {
		l.Algorithm = limiter.FixedWindow
		l.Period = time.Hour
		call.Charges = append(call.Charges, limiter.Charge{Limit: l, Tag: l.Tag(), Cost: 1})
	}
	do(t, table, minuteStart, callOf(limiter.Take, testSubject, limits[0], 1))
	for range 5 {
		testkit.Must(t, table.Do(limiter.At(minuteStart), call, results))
	}
	for i, want := range []int64{7, 8, 0} {
		if r := results[i]; r.Remaining != want || r.Allowed != (want > 0) || (r.Source == limiter.SourceOwner) != (i == 0) {
			t.Errorf("%s: %+v", limits[i].Name, r)
		}
	}
}

// A table with room for all keys must admit every call that a full table has admitted: no key gets
// more from a sketch than from its own counter.
func TestSketchAdmitsNoMoreThanACounter(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		c := rapidChooser{t}
		w := &walk{chooser: c, drifts: c.choose(2) == 0, steady: true, now: limiter.At(epoch + c.choose(1000))}
		maxKeys := 1 + int(c.choose(3)) // entries are freed and reused during the test
		full := limiter.NewTable(limiter.TableOptions{MaxKeys: maxKeys})
		exact := newTable()
		for i := range maxKeys - int(c.choose(2)) {
			filler := &limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1, Period: pick(c, sec, time.Minute, limiter.MaxPeriod)}
			_ = full.Do(w.now, callOf(limiter.Take, subject(-i-1), filler, 1), make([]limiter.Result, 1))
		}
		tiers := [2][]*limiter.Limit{} // even and odd keys have different counts
		for i := range 1 + c.choose(2) {
			even := randomLimit(c, pick(c, sketchable...))
			even.Name = fmt.Sprint("l", i)
			odd := even
			changeCount(c, &odd)
			tiers[0] = append(tiers[0], &even)
			tiers[1] = append(tiers[1], &odd)
		}
		for range 200 {
			w.limits = tiers[c.choose(2)]
			if before := w.now; c.choose(4) == 0 {
				w.moveClock()
				w.now = limiter.Instant{Mono: max(w.now.Mono, before.Mono), Wall: max(w.now.Wall, before.Wall)}
			}
			const keys = 60 // they share about 32 cells
			key := int(c.choose(keys))
			call := &limiter.Call{Subject: subject(key), Op: pick(c, limiter.Take, limiter.Take, limiter.Take, limiter.Take, limiter.Reset)}
			for _, l := range tiers[key%2] {
				call.Charges = append(call.Charges, limiter.Charge{Limit: l, Tag: l.Tag(), Cost: w.cost(l)})
			}
			results := make([]limiter.Result, len(call.Charges))
			if err := full.Do(w.now, call, results); errors.Is(err, limiter.ErrFull) && call.Op == limiter.Take {
				continue // a sketch cannot count this limit
			}
			w.last = results[0]
			fmt.Fprintf(&w.log, "%+v op %d key %d cost %d: %+v\n", w.now, call.Op, key, call.Charges[0].Cost, results)
			if slices.ContainsFunc(results, func(r limiter.Result) bool { return !r.Allowed }) && call.Op == limiter.Take {
				continue
			}
			if err := exact.Do(w.now, call, results); err != nil {
				t.Fatal(err)
			}
			if slices.ContainsFunc(results, func(r limiter.Result) bool { return !r.Allowed }) && call.Op == limiter.Take {
				t.Fatalf("%+v\n%s alone: %+v", *tiers[key%2][0], w.log.String(), results)
			}
		}
	})
}
