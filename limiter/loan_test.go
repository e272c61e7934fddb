package limiter_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// loanStep is one call on a bucket of 100 that earns a token a millisecond.
type loanStep struct {
	ms, cost     int64
	op           limiter.Op
	id, back     uint64
	want, unused int64
	count        int64 // per second; 0 means 1000
	// The expected result.
	retryMS   int64
	lent      int32
	remaining int64
}

// Invariant I2: a bucket's tokens and those on loan never exceed the burst together, even across
// handoffs.
func TestLoans(t *testing.T) {
	t.Parallel()
	first := loanStep{cost: 1, id: 1, want: 20, lent: 20, remaining: 79}
	for name, steps := range map[string][]loanStep{
		"refill stops at burst minus the loan":      {first, {ms: 50, remaining: 80}},
		"a quarter at most":                         {{cost: 1, id: 1, want: 90, lent: 25, remaining: 74}},
		"only while more than a quarter is left":    {{cost: 75, id: 1, want: 5, remaining: 25}, {ms: 2, cost: 1, id: 2, want: 5, lent: 5, remaining: 21}},
		"a denied call borrows nothing":             {{cost: 50, remaining: 50}, {cost: 51, id: 1, want: 5, remaining: 50, retryMS: 1}},
		"an ID borrows once":                        {first, {cost: 1, id: 1, want: 20, remaining: 78}},
		"unused tokens are returned once":           {first, {ms: 50, back: 1, unused: 15, remaining: 95}, {ms: 50, back: 1, unused: 15, remaining: 95}},
		"a return cannot exceed the loan":           {first, {back: 1, unused: 1000, remaining: 99}},
		"an expired loan is spent":                  {first, {ms: 99, remaining: 80}, {ms: 105, remaining: 85}, {ms: 120, remaining: 100}},
		"a late return is ignored":                  {first, {ms: 100, back: 1, unused: 20, remaining: 80}},
		"return and borrow in one call":             {first, {ms: 20, cost: 1, back: 1, id: 2, want: 10, lent: 10, remaining: 69}},
		"a reset keeps the loan":                    {first, {op: limiter.Reset, remaining: 80}, {ms: 110, remaining: 90}},
		"a large cost waits for the loan to expire": {first, {ms: 50, cost: 90, remaining: 80, retryMS: 60}, {ms: 110, cost: 90}},
		"expiry keeps the debt of a lower limit":    {first, {count: 1, cost: 79}, {ms: 200, count: 1, cost: 1, retryMS: 800}},
		"a peek borrows nothing":                    {{op: limiter.Peek, cost: 1, id: 1, want: 20, remaining: 100}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			playLoans(t, steps, false)
			playLoans(t, steps, true)
		})
	}
}

func playLoans(t *testing.T, steps []loanStep, moves bool) {
	t.Helper()
	l := &limiter.Limit{Algorithm: limiter.TokenBucket, Count: 1000, Period: time.Second, Burst: 100}
	table := limiter.NewTestTable(limiter.TableOptions{Partitions: 1})
	for i, s := range steps {
		now := limiter.At(s.ms * int64(time.Millisecond))
		if moves {
			state := table.Withdraw(now, 0)
			table = limiter.NewTestTable(limiter.TableOptions{Partitions: 1})
			testkit.Must(t, table.Deposit(now, 0, state))
		}
		l.Count = cmp.Or(s.count, 1000)
		call := limiter.Call{
			Op: s.op, Charges: []limiter.Charge{{Limit: l, Cost: s.cost}},
			Loan: limiter.Loan{ID: limiter.HoldID{Lo: s.id}, Want: s.want, Back: limiter.HoldID{Lo: s.back}, Unused: s.unused},
		}
		got := make([]limiter.Result, 1)
		if err := table.Do(now, &call, got); err != nil || got[0].Lent != s.lent || got[0].Remaining != s.remaining || got[0].RetryAfter.Milliseconds() != s.retryMS {
			t.Errorf("step %d, moving %t: %+v, %v; want %+v", i+1, moves, got[0], err, s)
		}
	}
	for range 2 { // a loan that ends leaves a counter
		table.Sweep(limiter.At(int64(time.Hour)), 1<<20)
	}
	if table.Len() != 0 {
		t.Errorf("%d entries are taken an hour later", table.Len())
	}
}
