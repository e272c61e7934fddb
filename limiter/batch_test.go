package limiter_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"

	"github.com/murmurate/murmurate/limiter"
)

var yearly = &limiter.Limit{Algorithm: limiter.FixedWindow, Align: limiter.AlignFirst, Count: 10_000, Period: 365 * 24 * time.Hour}

// reconcileCall returns a call that reconciles one unit.
func reconcileCall(sequence, batch, index uint64) *limiter.Call {
	call := callOf(limiter.Confirm, testSubject, yearly, 1)
	call.Purpose = limiter.ForReconcile
	call.Number = limiter.BatchNumber{Sequence: sequence, Batch: batch, Place: index}
	return call
}

// wantReconciled makes a call at epoch + after and checks the units used afterwards.
func wantReconciled(t *testing.T, table *limiter.Table, after time.Duration, call *limiter.Call, want int64) {
	t.Helper()
	if r := do(t, table, epoch+int64(after), call); !r.Allowed || yearly.Count-r.Remaining != want {
		t.Fatalf("call %v: %+v, want admitted with %d used", call.Number, r, want)
	}
}

func TestReconciledCallIsChargedOnce(t *testing.T) {
	t.Parallel()
	table := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 1})
	for _, row := range []struct {
		sequence, batch, index uint64
		used                   int64
	}{
		{1, 1, 63, 1},
		{1, 1, 63, 1},
		{1, 1, 0, 2}, // out of order
		{2, 1, 0, 3}, // another sender
		{1, 5, 0, 4},
		{1, 1, 7, 4}, // delayed beyond the next batch
		{1, 5, 63, 5},
		{1, 5, 0, 5},
	} {
		wantReconciled(t, table, 0, reconcileCall(row.sequence, row.batch, row.index), row.used)
	}
	if table.Len() != 1 {
		t.Errorf("Len is %d, want only the counter", table.Len())
	}
}

func TestRefusedReconciledCallIsNotRecorded(t *testing.T) {
	t.Parallel()
	table := limiter.NewTable(limiter.TableOptions{MaxKeys: 1})
	other := perHour(5)
	take(t, table, other, 0, 1)
	if err := table.Do(limiter.At(epoch), reconcileCall(1, 1, 0), make([]limiter.Result, 1)); !errors.Is(err, limiter.ErrFull) {
		t.Fatalf("got %v, want ErrFull", err)
	}
	do(t, table, epoch, callOf(limiter.Reset, testSubject, other, 1))
	wantReconciled(t, table, 0, reconcileCall(1, 1, 0), 1)
}

// A repeat must be admitted even by a full limit: only admitted calls wait for replicas.
func TestReconciledSlotIsOccupiedOnce(t *testing.T) {
	t.Parallel()
	table := newTable()
	call := callOf(limiter.Occupy, testSubject, &limiter.Limit{Algorithm: limiter.Concurrency, Count: 1, Period: time.Hour}, 1)
	call.Purpose = limiter.ForReconcile
	call.Number = limiter.BatchNumber{Sequence: 1, Batch: 1}
	call.Lease = limiter.LeaseID{Lo: 1}
	call.TTL = time.Hour
	for range 2 {
		if r := do(t, table, epoch, call); !r.Allowed || r.Remaining != 0 {
			t.Errorf("%+v, want the only slot", r)
		}
	}
	release := *call
	release.Op = limiter.Release
	do(t, table, epoch, &release)
	if r := do(t, table, epoch, call); r.Remaining != 1 {
		t.Errorf("%+v, want the released slot to stay free", r)
	}
}

func TestBatchRecordsMoveWithThePartition(t *testing.T) {
	t.Parallel()
	now := limiter.At(epoch)
	p := partitionOf(testSubject)
	for name, move := range map[string]func(t *testing.T, from, to *limiter.Table){
		"handoff": func(t *testing.T, from, to *limiter.Table) {
			testkit.Must(t, to.Deposit(now, p, from.Withdraw(now, p)))
		},
		"snapshot": func(t *testing.T, from, to *limiter.Table) { testkit.Must(t, to.Update(now, p, from.Copy(now, p))) },
		"changes": func(t *testing.T, from, to *limiter.Table) {
			from.Changed(now, func(p int, state []byte) { testkit.Must(t, to.Update(now, p, state)) })
		},
		"merge with an older state": func(t *testing.T, from, to *limiter.Table) {
			older := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions})
			do(t, older, epoch, reconcileCall(1, 1, 0))
			do(t, older, epoch, reconcileCall(2, 1, 0))
			testkit.Must(t, to.Deposit(now, p, from.State(now, p)))
			testkit.Must(t, to.Deposit(now, p, older.State(now, p)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Track: true})
			to := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Closed: true})
			calls := []*limiter.Call{reconcileCall(1, 1, 0), reconcileCall(1, 2, 1), reconcileCall(2, 1, 0), reconcileCall(2, 1, 1)}
			for _, call := range calls {
				do(t, from, epoch, call)
			}
			move(t, from, to)
			to.Open(p)
			for _, call := range calls {
				wantReconciled(t, to, 0, call, 4)
			}
			wantReconciled(t, to, 0, reconcileCall(1, 2, 0), 5)

			// The records leave with the counters.
			to.Withdraw(now, p)
			to.Open(p)
			wantReconciled(t, to, 0, calls[0], 1)
		})
	}
}

func TestBatchRecordsAreBounded(t *testing.T) {
	t.Parallel()
	const sequences = 1024
	table := newTable()
	for i := range uint64(sequences + 1) {
		do(t, table, epoch+int64(i), reconcileCall(i, 1, 0))
	}
	table.Sweep(limiter.At(epoch+int64(24*time.Hour)), 1<<30)
	wantReconciled(t, table, 24*time.Hour, reconcileCall(1, 1, 0), sequences+1)
	wantReconciled(t, table, 24*time.Hour, reconcileCall(0, 1, 0), sequences+2) // the oldest was dropped
	table.Sweep(limiter.At(epoch+int64(26*time.Hour)), 1<<30)
	wantReconciled(t, table, 26*time.Hour, reconcileCall(2, 1, 0), sequences+3)
}

// A former owner charged a call that it never confirmed. Its count loses the merge, so
// the repeat of a conserved call must be charged, whichever table receives the other.
// A call that both tables have charged stays a repeat.
func TestMergeForgetsConservedCallsThatItMayHaveLost(t *testing.T) {
	t.Parallel()
	conserved := func(sequence, batch, index uint64) *limiter.Call {
		call := reconcileCall(sequence, batch, index)
		call.Conserve = true
		return call
	}
	for name, lost := range map[string]*limiter.Call{
		"another sequence": conserved(2, 1, 0), "a later batch": conserved(1, 2, 0), "the same batch": conserved(1, 1, 1),
	} {
		for _, intoFormer := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/", intoFormer), func(t *testing.T) {
				options := limiter.TableOptions{Partitions: 1}
				former := limiter.NewTestTable(options)
				owner := limiter.NewTestTable(options)
				shared := conserved(1, 1, 0)
				wantReconciled(t, former, 0, shared, 1)
				wantReconciled(t, owner, 0, shared, 1)
				wantReconciled(t, former, 0, lost, 2)
				take(t, owner, yearly, 0, 3)
				from := former
				to := owner
				if intoFormer {
					from = owner
					to = former
				}
				testkit.Must(t, to.Deposit(limiter.At(epoch), 0, from.Withdraw(limiter.At(epoch), 0)))
				wantReconciled(t, to, 0, shared, 4)
				wantReconciled(t, to, 0, lost, 5)
				wantReconciled(t, to, 0, lost, 5)
			})
		}
	}
}
