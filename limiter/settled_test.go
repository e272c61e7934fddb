package limiter_test

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// settleNumber settles receipt n of a key with an extra cost, and reports whether that was a repeat.
func settleNumber(t *testing.T, table *limiter.Table, key, n int) bool {
	call := callOf(limiter.Settle, subject(key), &limiter.Limit{Algorithm: limiter.Quota, Count: 1 << 30, Period: day}, 1)
	call.Receipt = limiter.ReceiptID{Hi: 9, Lo: uint64(n)}
	var results [1]limiter.Result
	if err := table.Do(limiter.At(epoch), call, results[:]); err != nil {
		t.Fatalf("receipt %d of key %d: %v", n, key, err)
	}
	return results[0].Repeated
}

func TestFloodOfSettlementsCostsOnlyItsKey(t *testing.T) {
	t.Parallel()
	const flood, quiet, total, step = 1, 2, 400_000, 500
	options := limiter.TableOptions{MaxKeys: 10, Partitions: 1}
	table := limiter.NewTestTable(options)
	for n := range total {
		if settleNumber(t, table, flood, n) || (n%step == 0 && settleNumber(t, table, quiet, n)) {
			t.Fatalf("the first settlement of receipt %d is a repeat", n)
		}
	}
	if table.Len() != 2 {
		t.Errorf("%d entries, want the two counters", table.Len())
	}
	if settleNumber(t, table, flood, 0) {
		t.Error("the table has kept more receipts than its budget holds")
	}

	state := table.Withdraw(limiter.At(epoch), 0)
	if len(state) > 5<<20 {
		t.Errorf("the handoff takes %d bytes", len(state))
	}
	next := limiter.NewTestTable(options)
	testkit.Must(t, next.Deposit(limiter.At(epoch), 0, state))
	for n := 0; n < total; n += step {
		if !settleNumber(t, next, quiet, n) {
			t.Fatalf("receipt %d of the quiet key was charged twice", n)
		}
		if n > total-65_000 && !settleNumber(t, next, flood, n) {
			t.Fatalf("the recent receipt %d was charged twice", n)
		}
	}
}

func TestManySettledReceiptsFollowTheirPartitions(t *testing.T) {
	t.Parallel()
	const keys, total = 50, 50_000
	options := limiter.TableOptions{MaxKeys: keys, Partitions: 7}
	table := limiter.NewTestTable(options)
	for n := range total {
		settleNumber(t, table, n%keys, n)
	}
	next := limiter.NewTestTable(options)
	for p := range options.Partitions {
		testkit.Must(t, next.Deposit(limiter.At(epoch), p, table.Withdraw(limiter.At(epoch), p)))
	}
	for n := range total {
		if !settleNumber(t, next, n%keys, n) {
			t.Fatalf("receipt %d was charged twice", n)
		}
	}
}
