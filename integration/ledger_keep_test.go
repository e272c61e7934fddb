package integration

import (
	"bytes"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// estimateOnPlan charges a key of the policy plan, and returns the receipt. id may be empty.
func estimateOnPlan(t *testing.T, n *testcluster.Node, key, id string, cost int64) string {
	t.Helper()
	d, err := n.Check(t.Context(), policy.Request{Policy: "plan", Key: key, ID: id, Cost: cost, Receipt: true})
	if err != nil || !d.Allowed {
		t.Fatalf("checking %s: %+v, %v", key, d, err)
	}
	return d.Receipt
}

func settleOnPlan(t *testing.T, n *testcluster.Node, receipt string, cost int64) {
	t.Helper()
	_, err := n.Settle(t.Context(), receipt, cost)
	testkit.Must(t, err)
}

// outlastSettledReceipts advances the virtual time until the entries of settled receipts have expired
// and were swept, which takes up to 30 seconds each.
func outlastSettledReceipts() { time.Sleep(65 * time.Second) }

func TestRestoredReceiptsAreSettledOnce(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSettled(t, 1, plans(true)).Node("n1")
		target := startSettled(t, 3, plans(true))
		first := estimateOnPlan(t, source, "k", "", 100)
		time.Sleep(10 * time.Second) // from now on, a settled receipt's entry can be deleted
		settled := estimateOnPlan(t, source, "k", "", 1)
		settleOnPlan(t, source, settled, 7)
		outlastSettledReceipts()
		plain := estimateOnPlan(t, source, "k", "", 100)
		withID := estimateOnPlan(t, source, "k", "order-1", 100)
		file := backUp(t, source)
		later := estimateOnPlan(t, source, "k", "", 1)

		if s, err := source.Backup(t.Context(), io.Discard); err != nil || s.Receipts != 4 {
			t.Errorf("%d open receipts (%v), want 4", s.Receipts, err)
		}
		wantTally(t, "receipts", restore(t, target.Node("n1"), file).Receipts, 3, 0, 0)
		crashAll(target)
		estimateOnPlan(t, target.Node("n3"), "k", "order-1", 100)
		wantUsed(t, target.Node("n2"), "plan", "k", 307)

		// The target lacks the estimate of the later check.
		for n, want := range map[*testcluster.Node]int64{source: 162, target.Node("n2"): 161} {
			for range 2 {
				settleOnPlan(t, n, settled, 7)
				settleOnPlan(t, n, first, 10)
				settleOnPlan(t, n, plain, 20)
				settleOnPlan(t, n, withID, 120)
				settleOnPlan(t, n, later, 5)
				wantUsed(t, n, "plan", "k", want)
				wantTally(t, "receipts", restore(t, n, file).Receipts, 0, 3, 0)
				wantUsed(t, n, "plan", "k", want)
				outlastSettledReceipts()

				// A repeated settlement would give its receipt an entry again, so this restore comes first.
				wantTally(t, "receipts", restore(t, n, file).Receipts, 0, 3, 0)
			}
		}
	})
}

func TestReceiptSettledBeforeTheRestoreKeepsItsCost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSettled(t, 1, plans(true)).Node("n1")
		target := startSettled(t, 1, plans(true)).Node("n1")
		receipt := estimateOnPlan(t, source, "k", "", 40)
		file := backUp(t, source)
		for range 2 {
			settleOnPlan(t, target, receipt, 35)
			restore(t, target, file)
			wantUsed(t, target, "plan", "k", 35)
		}
	})
}

func TestSettlementCountsAtEachStepOfARestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const steps = 5 // before the restore, and after its receipts, descriptions, counts and other entries
		costs := []int64{5, 70}
		source := startSettled(t, 1, plans(true)).Node("n1")
		target := startSettled(t, 1, plans(true)).Node("n1")
		receipts := make(map[int64][]string)
		for range steps {
			for _, cost := range costs {
				receipts[cost] = append(receipts[cost], estimateOnPlan(t, source, fmt.Sprint(cost), "", 40))
			}
			time.Sleep(10 * time.Second)
		}
		file := backUp(t, source)

		for _, n := range []*testcluster.Node{source, target} {
			step := 0
			settleNext := func(_, _ int64) {
				for _, cost := range costs {
					settleOnPlan(t, n, receipts[cost][step], cost)
				}
				step++
			}
			settleNext(0, 0)
			_, err := n.Restore(t.Context(), bytes.NewReader(file), murmurate.RestoreOptions{Progress: settleNext})
			testkit.Must(t, err)
			for _, cost := range costs {
				wantUsed(t, n, "plan", fmt.Sprint(cost), steps*cost)
				restore(t, n, file)
				wantUsed(t, n, "plan", fmt.Sprint(cost), steps*cost)
			}
		}
	})
}

func TestRestoreAfterAResetKeepsTheEstimate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := startSettled(t, 1, plans(true)).Node("n1")
		estimateOnPlan(t, n, "k", "", 1)
		time.Sleep(10 * time.Second)
		receipt := estimateOnPlan(t, n, "k", "", 40)
		file := backUp(t, n)
		settleOnPlan(t, n, receipt, 35)

		_, err := resetByName(t.Context(), n, "plan", "k")
		testkit.Must(t, err)
		restore(t, n, file)
		wantUsed(t, n, "plan", "k", 41)
		testkit.Must(t, n.ResetPolicy("plan"))
		restore(t, n, file)
		wantUsed(t, n, "plan", "k", 41)
	})
}

func TestReceiptSettledBetweenTwoBackupsStaysSettled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSettled(t, 1, plans(true)).Node("n1")
		estimateOnPlan(t, source, "k", "", 1)
		time.Sleep(10 * time.Second)
		between := estimateOnPlan(t, source, "k", "", 10)
		open := estimateOnPlan(t, source, "k", "", 100)
		older := backUp(t, source)
		settleOnPlan(t, source, between, 30)
		outlastSettledReceipts()
		newer := backUp(t, source)

		for _, files := range [][][]byte{{older, newer}, {newer, older}} {
			n := startSettled(t, 1, plans(true)).Node("n1")
			for _, file := range files {
				restore(t, n, file)
			}
			settleOnPlan(t, n, between, 30)
			settleOnPlan(t, n, open, 50)
			wantUsed(t, n, "plan", "k", 81)
		}
	})
}

func TestResetOfAPolicyFreesItsLifetimeCounters(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := plans(true)
		for _, p := range o.Policies {
			p.Limits[0].Calendar = limiter.Lifetime
		}
		c := startSettled(t, 3, o)
		wantCounters := func(n *testcluster.Node, want int64) {
			t.Helper()
			if s, err := n.Backup(t.Context(), io.Discard); err != nil || s.Quotas != want {
				t.Errorf("%d counters (%v), want %d", s.Quotas, err, want)
			}
		}
		n := c.Node("n1")
		fillQuotas(t, n)
		spendQuota(t, n, "other", "k", 8)
		late := estimateOnPlan(t, n, "late", "", 1)
		file := backUp(t, n)
		testkit.Must(t, n.ResetPolicy("plan"))
		testkit.Must(t, c.Node("n2").ResetPolicy("plan"))
		time.Sleep(5 * time.Second)
		spendQuota(t, n, "plan", "new", 3)
		time.Sleep(95 * time.Second)
		wantCounters(n, 2)

		settleOnPlan(t, n, late, 9)
		time.Sleep(31 * time.Second)

		// Neither a disk nor a standby brings them back.
		crashAll(c)
		c.Kill("n3")
		time.Sleep(5 * time.Second)
		n = c.Node("n1")
		wantCounters(n, 2)
		wantUsed(t, n, "plan", "new", 3)
		wantUsed(t, n, "other", "k", 8)

		// Restored counts join the current generation, and stay.
		restore(t, n, file)
		time.Sleep(95 * time.Second)
		wantFilled(t, n)
		wantCounters(n, backupKeys+3)
	})
}

func TestQuickSettlementsLeaveRoomForOtherKeys(t *testing.T) {
	t.Parallel()
	for _, durable := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			plan := monthlyPlan("plan", durable)
			plan.Limits = append(plan.Limits, limiter.Limit{Name: "rate", Algorithm: limiter.TokenBucket, Count: 1e6, Period: time.Hour})
			node, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true, MaxKeys: 50, DataDir: t.TempDir(), Policies: policies(t, plan)})
			testkit.Must(t, err)
			defer node.Close(t.Context())
			n := &testcluster.Node{Node: node}
			for range 100 {
				settleOnPlan(t, n, estimateOnPlan(t, n, "busy", "", 1), 2)
			}
			wantUsed(t, n, "plan", "busy", 200)
			for i := range 10 {
				estimateOnPlan(t, n, fmt.Sprint("k", i), "", 1)
			}
		})
	}
}

func TestSettlementAfterAPolicyResetShowsTheCurrentCount(t *testing.T) {
	t.Parallel()
	for _, durable := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := startSettled(t, 2, plans(durable))
			n := c.Node("n1")
			var receipts []string
			for range 2 {
				receipts = append(receipts, estimateOnPlan(t, n, "k", "", 100))
				testkit.Must(t, n.ResetPolicy("plan"))
			}
			wantRemaining := func(at *testcluster.Node, receipt string, want int64) {
				t.Helper()
				d, err := at.Settle(t.Context(), receipt, 300)
				if err != nil || !d.Allowed || d.Remaining != want || d.Repeated != (at != n) {
					t.Errorf("durable %v, at %s: %+v, %v, want %d left", durable, at.Name(), d, err, want)
				}
			}
			current := estimateOnPlan(t, n, "k", "", 7)
			c.Await(5*time.Second, "the reset to spread", func() bool { return left(t, c.Node("n2").Node, "plan", "k") == 993 })
			for _, receipt := range receipts {
				wantRemaining(n, receipt, 993)
				wantRemaining(c.Node("n2"), receipt, 993)
			}
			wantRemaining(n, current, 700)
		})
	}
}
