package limiter_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"

	"github.com/murmurate/murmurate/limiter"
)

const day = 24 * time.Hour

// changingTable is a table whose state goes through a handoff before every call, if moves is set.
type changingTable struct {
	table *limiter.Table
	moves bool
}

func newChangingTable(moves bool) *changingTable {
	return &changingTable{limiter.NewTestTable(limiter.TableOptions{MaxKeys: 10_000, Partitions: 1}), moves}
}

func (m *changingTable) do(t testing.TB, at time.Duration, call *limiter.Call) limiter.Result {
	t.Helper()
	if now := limiter.At(epoch + int64(at)); m.moves {
		testkit.Must(t, m.table.Deposit(now, 0, m.table.Withdraw(now, 0)))
	}
	return do(t, m.table, epoch+int64(at), call)
}

func (m *changingTable) take(t testing.TB, at time.Duration, l *limiter.Limit, cost int64) limiter.Result {
	t.Helper()
	return m.do(t, at, callOf(limiter.Take, testSubject, l, cost))
}

func withAndWithoutHandoffs(t *testing.T, name string, test func(t *testing.T, m *changingTable)) {
	t.Helper()
	for _, moves := range []bool{false, true} {
		t.Run(fmt.Sprintf("%s, handoffs %t", name, moves), func(t *testing.T) { test(t, newChangingTable(moves)) })
	}
}

func tokenBucket(count int64, period time.Duration, burst int64) *limiter.Limit {
	return &limiter.Limit{Algorithm: limiter.TokenBucket, Count: count, Period: period, Burst: burst}
}

func TestLoweredBucketRefillsAtOnceAndForgivesNothing(t *testing.T) {
	t.Parallel()
	leaky := func(count, burst int64) *limiter.Limit {
		return &limiter.Limit{Algorithm: limiter.LeakyBucket, Count: count, Period: time.Minute, Burst: burst}
	}
	for name, c := range map[string]struct {
		high, low *limiter.Limit
		spent     int64
		retry     time.Duration
		left      int64 // under high, after one call under low
	}{
		"count":                 {tokenBucket(100_000, day, 0), tokenBucket(100, day, 0), 50_000, day / 100, 50_999},
		"burst above the count": {tokenBucket(100, time.Minute, 1000), tokenBucket(5, time.Minute, 0), 1000, 12 * sec, 19},
		"burst alone":           {tokenBucket(10, time.Minute, 1000), tokenBucket(10, time.Minute, 0), 900, 6 * sec, 100},
		"leaky bucket":          {leaky(600, 999), leaky(6, 2), 1000, 10 * sec, 99},
	} {
		withAndWithoutHandoffs(t, name, func(t *testing.T, m *changingTable) {
			m.take(t, 0, c.high, c.spent)
			if r := m.take(t, 0, c.low, 1); r.RetryAfter != c.retry {
				t.Fatalf("retry after %v, want %v", r.RetryAfter, c.retry)
			}
			if m.take(t, c.retry-1, c.low, 1).Allowed || !m.take(t, c.retry, c.low, 1).Allowed {
				t.Fatal("the wait was not exact")
			}
			if r := m.take(t, c.retry, c.low, 1); r.RetryAfter != c.retry {
				t.Errorf("the next call waits %v, want %v", r.RetryAfter, c.retry)
			}
			// The higher count is remembered to 0.2%, rounded down.
			if r := m.take(t, c.retry, c.high, 0); r.Remaining > c.left || r.Remaining < c.left-2 {
				t.Errorf("%d left under the higher limit, want %d", r.Remaining, c.left)
			}
		})
	}
}

func TestLoweredBucketKeepsItsBurst(t *testing.T) {
	t.Parallel()
	withAndWithoutHandoffs(t, "", func(t *testing.T, m *changingTable) {
		high := tokenBucket(100, time.Minute, 1000)
		low := tokenBucket(5, time.Minute, 0)
		m.take(t, 0, high, 1000)
		for want := int64(4); want >= 0; want-- {
			if r := m.take(t, time.Minute, low, 1); !r.Allowed || r.Remaining != want {
				t.Fatalf("%+v, want %d remaining", r, want)
			}
		}
	})
}

func TestDebtKeepsItsWaitUnderALowerLimit(t *testing.T) {
	t.Parallel()
	withAndWithoutHandoffs(t, "", func(t *testing.T, m *changingTable) {
		high := tokenBucket(1000, day, 0)
		low := tokenBucket(10, day, 0)
		take := withReceipt(high, 1, 1)
		m.do(t, 0, take)
		m.do(t, 0, settlementOf(take, 3000))
		if r, want := m.take(t, 0, low, 1), 2*day+day/10; r.RetryAfter != want {
			t.Errorf("retry after %v, want %v", r.RetryAfter, want)
		}
	})
}

func TestBucketsOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	high := tokenBucket(100_000, day, 0)
	low := tokenBucket(100, day, 0)
	for name, c := range map[string]struct {
		settled *limiter.Limit
		maxDebt time.Duration
		cost    int64
		retry   time.Duration
	}{
		"lowered": {high, 0, 50_000, day / 100},
		// An earlier release leaves this state after a check under the lower limit.
		"lowered and checked": {low, 1000 * day, 50_000, day / 100},
		"in debt":             {low, 0, 300, 2*day + day/100},
	} {
		old := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 10, Partitions: 1, MaxDebt: c.maxDebt})
		do(t, old, epoch, settlementOf(withReceipt(c.settled, 1, 0), c.cost))
		old.ForgetPaces()
		m := newChangingTable(false)
		testkit.Must(t, m.table.Deposit(limiter.At(epoch), 0, old.Withdraw(limiter.At(epoch), 0)))
		if r := m.take(t, 0, low, 1); r.RetryAfter != c.retry {
			t.Errorf("%s: retry after %v, want %v", name, r.RetryAfter, c.retry)
		}
		if r := m.take(t, 0, high, 0); r.Remaining != 100_000-c.cost {
			t.Errorf("%s: %d left under the higher limit", name, r.Remaining)
		}
	}
}

func TestSettlementDoesNotDrainAtItsOldRate(t *testing.T) {
	t.Parallel()
	for _, actual := range []int64{0, 1, 2, 50} {
		for _, pause := range []time.Duration{0, 500 * ms, time.Minute} {
			withAndWithoutHandoffs(t, fmt.Sprintf("cost %d after %v", actual, pause), func(t *testing.T, m *changingTable) {
				high := tokenBucket(6000, time.Minute, 0)
				low := tokenBucket(5, time.Minute, 0)
				for i := range 20 {
					m.do(t, 0, withReceipt(high, i+1, 1))
				}
				admitted := int64(0)
				at := pause
				for i := range 20 {
					for m.take(t, at, low, 1).Allowed {
						admitted++
					}
					at += 150 * ms
					m.do(t, at, settlementOf(withReceipt(high, i+1, 1), actual))
				}
				if want := min(int64(pause/(12*sec)), 5); admitted != want {
					t.Errorf("%d admitted in 3 s, want %d", admitted, want)
				}
				// 1,000 units take 10 s at the rate at which they were admitted, and hours at the new one.
				if r := m.take(t, at, low, 1); r.RetryAfter > 30*sec {
					t.Errorf("retry after %v", r.RetryAfter)
				}
			})
		}
	}
}

// Checks with an estimate of 0 charge nothing, so only settlements move the bucket.
func TestSettlementsFollowARaisedLimit(t *testing.T) {
	t.Parallel()
	withAndWithoutHandoffs(t, "", func(t *testing.T, m *changingTable) {
		low := tokenBucket(10, time.Minute, 0)
		high := tokenBucket(600, time.Minute, 0)
		m.take(t, 0, low, 10)
		for i := range 100 {
			at := time.Duration(i+1) * sec
			if r := m.do(t, at, callOf(limiter.Peek, testSubject, high, 0)); r.Remaining != 600 {
				t.Fatalf("after %v: %d left, want 600", at, r.Remaining)
			}
			m.do(t, at, settlementOf(withReceipt(high, i+1, 0), 10))
		}
	})
}

func TestRefundedEstimatesLeaveNoCooldown(t *testing.T) {
	t.Parallel()
	const ban = 10 * time.Minute
	for _, a := range rateAlgorithms {
		l := &limiter.Limit{Algorithm: a, Count: 30, Period: time.Hour}
		if a == limiter.LeakyBucket {
			l.Burst = 29
		}
		attempt := func(t *testing.T, m *changingTable, at time.Duration, l *limiter.Limit, receipt int, cost int64) limiter.Result {
			call := withReceipt(l, receipt, cost)
			call.Charges[0].Cooldown = ban
			return m.do(t, at, call)
		}
		for name, c := range map[string]struct {
			period  time.Duration
			denied  int64 // the cost of the call that begins the cooldown
			refunds int
			cooling bool
		}{
			"all refunded":             {time.Hour, 1, 30, false},
			"none refunded":            {time.Hour, 1, 0, true},
			"too few for the denial":   {time.Hour, 5, 4, true},
			"enough for the denial":    {time.Hour, 5, 5, false},
			"refunded after the limit": {sec, 1, 30, false},
		} {
			withAndWithoutHandoffs(t, fmt.Sprint(a, ", ", name), func(t *testing.T, m *changingTable) {
				l := *l
				l.Period = c.period
				for i := range 30 {
					attempt(t, m, 0, &l, i+1, 1)
				}
				if r := attempt(t, m, 0, &l, 31, c.denied); !r.Cooling {
					t.Fatalf("the 31st call: %+v", r)
				}
				m.table.Sweep(limiter.At(epoch+int64(20*sec)), 1<<20)
				for i := range 30 {
					actual := int64(1)
					if i < c.refunds {
						actual = 0
					}
					m.do(t, 20*sec, settlementOf(withReceipt(&l, i+1, 1), actual))
				}
				if r := attempt(t, m, 20*sec, &l, 32, 1); r.Cooling != c.cooling || r.Allowed == c.cooling {
					t.Errorf("%+v, want cooling %t", r, c.cooling)
				}
			})
		}
	}
}

func TestRefundOfAnEarlierWindowKeepsTheCooldown(t *testing.T) {
	t.Parallel()
	m := newChangingTable(false)
	l := &limiter.Limit{Algorithm: limiter.SlidingLog, Count: 1, Period: sec}
	slow := withReceipt(l, 1, 1)
	m.do(t, 0, slow)
	flood := callOf(limiter.Take, testSubject, l, 1)
	flood.Charges[0].Cooldown = time.Hour
	m.do(t, time.Minute, flood)
	m.do(t, time.Minute, flood)
	m.do(t, time.Minute, settlementOf(slow, 0))
	if r := m.do(t, 2*time.Minute, flood); !r.Cooling {
		t.Errorf("an estimate that had no part in the denial ended the cooldown: %+v", r)
	}
}

// A flood at five times the rate gets its burst and what the high priority leaves.
func TestLowPriorityLeavesTheReserve(t *testing.T) {
	t.Parallel()
	withMoves(t, "flood", func(m *movingTable) {
		high := callOf(limiter.Take, testSubject, tokenBucket(100, sec, 100), 1)
		low := callOf(limiter.Take, testSubject, tokenBucket(100, sec, 80), 1)
		low.Charges[0].LowPriority = true
		lows := 0
		for ; m.after < 2*sec; m.after += 2 * ms {
			if m.do(low).Allowed {
				lows++
			}
			if m.after%(20*ms) == 0 && !m.do(high).Allowed {
				m.Fatalf("a high-priority call was denied after %v", m.after)
			}
		}
		if want := 80 + 199 - 100; lows != want { // the last call is at 1.998 s
			m.Errorf("%d low-priority calls passed, want %d", lows, want)
		}
	})
}
