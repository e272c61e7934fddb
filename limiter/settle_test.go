package limiter_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/limiter"
)

// With a limit of 10, 6 units are charged with a receipt and then 2 without. A settlement refunds
// only the part of the 6 that has not drained or left the window.
func TestSettleRefundsOnlyUnitsThatStillCount(t *testing.T) {
	t.Parallel()
	// An hour begins 3 s before the charges: the next window is 3,597 s away.
	const begin = int64(441_162*time.Hour) + int64(3*time.Second)
	const unit = 6 * time.Minute // the time in which a bucket drains one unit
	for _, row := range []struct {
		why       string
		algorithm limiter.Algorithm
		before    int64 // units taken before the charge
		actual    int64
		after     time.Duration
		later     int64 // units taken just before the settlement
		want      int64 // remaining
	}{
		{"all at once", limiter.TokenBucket, 0, 0, 0, 0, 8},
		{"some", limiter.TokenBucket, 0, 4, 0, 0, 4},
		{"nothing", limiter.TokenBucket, 0, 6, 0, 0, 2},
		{"two have drained, so four at most", limiter.TokenBucket, 0, 0, 2 * unit, 0, 8},
		{"two have drained, and one is given back", limiter.TokenBucket, 0, 5, 2 * unit, 0, 5},
		{"half a unit has drained, and the other half is given back", limiter.TokenBucket, 0, 0, unit / 2, 0, 8},
		{"all have drained but for the others'", limiter.TokenBucket, 0, 0, 6 * unit, 0, 8},
		{"those of others have drained first", limiter.TokenBucket, 2, 0, 2 * unit, 0, 8},
		{"more than was left in debt", limiter.TokenBucket, 0, 0, 8 * unit, 0, 10},
		{"what came later is not touched", limiter.TokenBucket, 0, 0, 8 * unit, 7, 3},
		{"from a queue", limiter.LeakyBucket, 0, 0, 0, 0, 8},
		{"from a queue of which two were served", limiter.LeakyBucket, 0, 0, 2 * unit, 0, 8},
		{"in the window", limiter.FixedWindow, 0, 1, 3596 * time.Second, 0, 7},
		{"the window has rolled over", limiter.FixedWindow, 0, 0, 3597 * time.Second, 0, 10},
		{"another window has begun", limiter.FixedWindow, 0, 0, 3597 * time.Second, 7, 3},
		{"in the current window", limiter.SlidingWindow, 0, 0, 3596 * time.Second, 0, 8},
		{"in the previous window", limiter.SlidingWindow, 0, 0, 3597 * time.Second, 0, 8},
		{"both are over", limiter.SlidingWindow, 0, 0, 2 * time.Hour, 0, 10},
		{"others have begun", limiter.SlidingWindow, 0, 0, 2 * time.Hour, 7, 3},
		{"in the log", limiter.SlidingLog, 0, 2, time.Hour - 1, 0, 6},
		{"all of it", limiter.SlidingLog, 2, 0, time.Hour - 1, 0, 6},
		{"has left the log", limiter.SlidingLog, 0, 0, time.Hour, 0, 10},
		{"others are in it", limiter.SlidingLog, 0, 0, time.Hour, 7, 3},
	} {
		table := newTable()
		l := limitOf10(row.algorithm)
		do(t, table, begin, callOf(limiter.Take, testSubject, l, row.before))
		take := withReceipt(l, 1, 6)
		if r := do(t, table, begin, take); !r.Allowed {
			t.Fatalf("%s: %+v", row.why, r)
		}
		do(t, table, begin, callOf(limiter.Take, testSubject, l, 2))
		at := begin + int64(row.after)
		do(t, table, at, callOf(limiter.Take, testSubject, l, row.later))
		for again := range 3 {
			r := do(t, table, at, settlementOf(take, row.actual))
			if !r.Allowed || r.Remaining != row.want || r.RetryAfter != 0 {
				t.Errorf("%v, %s, time %d: %+v, want %d remaining", row.algorithm, row.why, again+1, r, row.want)
			}
		}
	}
}

// Estimate 100, actual 812 at 30,000 a minute: the next call waits exactly as
// long as the debt needs.
func TestDebtDelaysTheNextCall(t *testing.T) {
	t.Parallel()
	l := limiter.PerMinute(30_000)
	table := newTable()
	take(t, table, &l, 0, 29_900)
	call := withReceipt(&l, 1, 100)
	if r := do(t, table, epoch, call); !r.Allowed || r.Remaining != 0 {
		t.Fatalf("%+v", r)
	}
	if r := do(t, table, epoch, settlementOf(call, 812)); !r.Allowed || r.Remaining != 0 {
		t.Fatalf("%+v", r)
	}
	const wait = 812 * time.Minute / 30_000
	if r := take(t, table, &l, 0, 100); r.Allowed || r.RetryAfter != wait {
		t.Errorf("%+v, want a wait of %v", r, wait)
	}
	if r := take(t, table, &l, wait-1, 100); r.Allowed {
		t.Errorf("a nanosecond early: %+v", r)
	}
	if r := take(t, table, &l, wait, 100); !r.Allowed {
		t.Errorf("after the wait: %+v", r)
	}
}

// In any order of takes and settlements, the units admitted and not refunded in any interval stay
// within rate × time + burst.
func TestSettlingAdmitsNoMoreThanTheLimit(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		algorithm := rapid.SampledFrom([]limiter.Algorithm{limiter.TokenBucket, limiter.LeakyBucket, limiter.SlidingLog}).Draw(t, "algorithm")
		l := &limiter.Limit{Name: "l", Algorithm: algorithm, Count: rapid.Int64Range(1, 20).Draw(t, "count"), Period: time.Second}
		l.Burst = burstOf(algorithm, rapid.Int64Range(1, 30).Draw(t, "burst"))
		table := newTable()
		type charge struct{ at, kept, actual int64 }
		var charges []charge
		var open []*limiter.Call // parallel to charges
		now := epoch
		results := make([]limiter.Result, 1)
		for range 40 {
			now += rapid.SampledFrom([]int64{0, 0, 1, 99_999_999, int64(l.Period) / l.Count, int64(l.Period)}).Draw(t, "pause")
			if i := rapid.IntRange(0, 2*len(open)).Draw(t, "settle"); i < len(open) {
				if err := table.Do(limiter.At(now), settlementOf(open[i], charges[i].actual), results); err != nil {
					t.Fatal(err)
				}
				charges[i].kept = charges[i].actual
				continue
			}
			call := withReceipt(l, len(open)+1, rapid.Int64Range(1, l.Capacity()).Draw(t, "estimate"))
			if err := table.Do(limiter.At(now), call, results); err != nil {
				t.Fatal(err)
			}
			if cost := call.Charges[0].Cost; results[0].Allowed {
				charges = append(charges, charge{now, cost, rapid.Int64Range(0, cost).Draw(t, "actual")})
				open = append(open, call)
			}
		}
		for i := range charges {
			kept := int64(0)
			for _, c := range charges[i:] {
				kept += c.kept
				span := c.at - charges[i].at
				switch {
				case algorithm == limiter.SlidingLog && span >= int64(l.Period):
				case algorithm == limiter.SlidingLog && kept > l.Count,
					algorithm != limiter.SlidingLog && (kept-l.Capacity())*int64(l.Period) > l.Count*span:
					t.Fatalf("%d units within %v by %+v: %+v", kept, time.Duration(span), l, charges)
				}
			}
		}
	})
}

// After a refund, later charges drain sooner, so less of them can be refunded.
func TestRefundMakesLaterChargesDrainSooner(t *testing.T) {
	t.Parallel()
	l := limiter.PerSecond(1).WithBurst(20)
	table := newTable()
	first := withReceipt(&l, 1, 10)
	second := withReceipt(&l, 2, 10)
	do(t, table, epoch, first)
	do(t, table, epoch, second)
	do(t, table, epoch, settlementOf(first, 0))
	take(t, table, &l, 10*time.Second, 10) // the second charge has drained by now
	if r := do(t, table, epoch+10*sec.Nanoseconds(), settlementOf(second, 0)); r.Remaining != 10 {
		t.Errorf("%+v: a third charge's units were given away", r)
	}
}

// Settling a reset, denied or unknown charge refunds nothing, but an extra cost is
// still charged.
func TestSettleWithoutOpenCharge(t *testing.T) {
	t.Parallel()
	for _, a := range rateAlgorithms {
		l := limitOf10(a)
		table := newTable()
		reset := withReceipt(l, 1, 4)
		denied := withReceipt(l, 2, 9)
		do(t, table, epoch, reset)
		if r := do(t, table, epoch, denied); r.Allowed {
			t.Fatalf("%v: %+v", a, r)
		}
		do(t, table, epoch, callOf(limiter.Reset, testSubject, l, 1))
		do(t, table, epoch, callOf(limiter.Take, testSubject, l, 3))
		for _, call := range []*limiter.Call{reset, denied, withReceipt(l, 3, 10)} {
			if r := do(t, table, epoch, settlementOf(call, 0)); r.Remaining != 7 {
				t.Errorf("%v, receipt %d: %+v, want 7 remaining", a, call.Receipt.Lo, r)
			}
		}
		if r := do(t, table, epoch, settlementOf(withReceipt(l, 4, 0), 2)); r.Remaining != 5 {
			t.Errorf("%v: %+v, want 5 remaining", a, r)
		}
	}
}

func TestConcurrentSettlementsChargeOnce(t *testing.T) {
	t.Parallel()
	l := limitOf10(limiter.TokenBucket)
	table := newTable()
	call := withReceipt(l, 1, 1)
	do(t, table, epoch, call)
	var calls sync.WaitGroup
	for range 50 {
		calls.Go(func() {
			results := make([]limiter.Result, 1)
			if err := table.Do(limiter.At(epoch), settlementOf(call, 3), results); err != nil || results[0].Remaining != 7 {
				t.Errorf("%+v, %v", results, err)
			}
		})
	}
	calls.Wait()
}

// The subjects of one receipt are settled separately, even within one shard.
func TestSubjectsOfOneReceipt(t *testing.T) {
	t.Parallel()
	l := limitOf10(limiter.FixedWindow)
	table := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 64})
	for i := range uint64(5) {
		call := withReceipt(l, 1, 4)
		call.Subject.Lo += i
		do(t, table, epoch, call)
		if r := do(t, table, epoch, settlementOf(call, 1)); r.Remaining != 9 {
			t.Errorf("subject %d: %+v", i, r)
		}
	}
}

// A receipt uses one entry per limit while it is open, and none after it is settled.
func TestReceiptsAreForgotten(t *testing.T) {
	t.Parallel()
	table := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 64})
	day := &limiter.Limit{Name: "day", Algorithm: limiter.FixedWindow, Count: 1000, Period: 24 * time.Hour, Align: limiter.AlignFirst}
	bucket := limiter.PerMinute(60)
	length := func(when string, after time.Duration, want int) {
		t.Helper()
		table.Sweep(limiter.At(epoch+int64(after)), 1000)
		if got := table.Len(); got != want {
			t.Errorf("%s: %d entries, want %d", when, got, want)
		}
	}
	both := withReceipt(day, 1, 60)
	both.Charges = append(both.Charges, limiter.Charge{Limit: &bucket, Tag: bucket.Tag(), Cost: 60})
	do(t, table, epoch, both)
	do(t, table, epoch, withReceipt(day, 2, 1))
	length("two counters, three open charges", 0, 5)
	length("the bucket has drained", 2*time.Minute, 3)
	do(t, table, epoch, settlementOf(withReceipt(day, 3, 5), 5))
	length("a settled id takes no entry", 2*time.Minute, 3)
	do(t, table, epoch, settlementOf(both, 60))
	length("one charge open", 2*time.Minute, 2)
	length("the receipts are still good", limiter.ReceiptLife, 2)
	length("they are not any more", limiter.ReceiptLife+15*time.Minute, 1)
	length("the day is over", 25*time.Hour, 0)
}

func TestFullyRefundedCounterIsRemoved(t *testing.T) {
	t.Parallel()
	for _, a := range rateAlgorithms {
		table := newTable()
		call := withReceipt(limitOf10(a), 1, 4)
		do(t, table, epoch, call)
		do(t, table, epoch, settlementOf(call, 0))
		if table.Len() != 0 || table.Empty() {
			t.Errorf("%v: %d entries, want only the settled id", a, table.Len())
		}
	}
}

// A counter keeps at most 4,096 open charges. Older ones can no longer be refunded.
func TestOpenChargesAreBounded(t *testing.T) {
	t.Parallel()
	l := &limiter.Limit{Name: "l", Algorithm: limiter.FixedWindow, Count: 1 << 20, Period: time.Hour, Align: limiter.AlignFirst}
	table := newTable()
	const most = 4096
	for i := range most + 2 {
		do(t, table, epoch, withReceipt(l, i+1, 2))
	}
	if got := table.Len(); got != 1+most {
		t.Errorf("%d entries", got)
	}
	left := l.Count - 2*(most+2)
	for _, row := range []struct {
		id   int
		back int64
	}{{1, 0}, {2, 0}, {3, 2}, {most + 2, 2}} {
		left += row.back
		if r := do(t, table, epoch, settlementOf(withReceipt(l, row.id, 2), 0)); r.Remaining != left {
			t.Errorf("receipt %d: %d remaining, want %d", row.id, r.Remaining, left)
		}
	}
}

// A full table refuses receipts that it cannot record, but still settles those that it has
// accepted.
func TestReceiptsInAFullTable(t *testing.T) {
	t.Parallel()
	l := limitOf10(limiter.FixedWindow)
	table := limiter.NewTable(limiter.TableOptions{MaxKeys: 2})
	first := withReceipt(l, 1, 4)
	results := make([]limiter.Result, 1)
	do(t, table, epoch, first)
	if err := table.Do(limiter.At(epoch), withReceipt(l, 2, 1), results); !errors.Is(err, limiter.ErrFull) {
		t.Errorf("a second receipt: %v", err)
	}
	if r := do(t, table, epoch, settlementOf(withReceipt(l, 2, 4), 0)); r.Remaining != 6 {
		t.Errorf("a receipt without an open charge: %+v", r)
	}
	for range 2 {
		if r := do(t, table, epoch, settlementOf(first, 9)); r.Remaining != 1 {
			t.Errorf("%+v", r)
		}
	}
}

// A confirmed hold is settled like a take. The hold reserves the entry for its open charge.
func TestConfirmedChargesAreSettled(t *testing.T) {
	t.Parallel()
	for _, a := range rateAlgorithms {
		l := limitOf10(a)
		table := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 3})
		call := holdCall(limiter.Hold, 1, l)
		call.Receipt.Lo = 1
		do(t, table, epoch, call)
		if table.Len() < 2 {
			t.Errorf("%v: the hold takes %d entries", a, table.Len())
		}
		confirm := *call
		confirm.Op = limiter.Confirm
		confirm.Lapse = 0
		if r := do(t, table, epoch, &confirm); r.Remaining != 6 {
			t.Errorf("%v: %+v", a, r)
		}
		if r := do(t, table, epoch, settlementOf(call, 1)); r.Remaining != 9 {
			t.Errorf("%v: %+v", a, r)
		}
	}
}
