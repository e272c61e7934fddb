package limiter_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// Update is for replicas. It must not change a partition that the table has taken over.
func TestUpdateOfAnOpenPartition(t *testing.T) {
	t.Parallel()
	table := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions})
	p := partitionOf(testSubject)
	empty := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions}).Copy(limiter.At(epoch), p)
	do(t, table, epoch, callOf(limiter.Take, testSubject, perHour(5), 1))
	if err := table.Update(limiter.At(epoch), p, empty); !errors.Is(err, limiter.ErrOpen) || table.Len() != 1 {
		t.Errorf("%v, %d counters", err, table.Len())
	}
	if err := table.Update(limiter.At(epoch), testPartitions, empty); !errors.Is(err, limiter.ErrState) || table.Copy(limiter.At(epoch), testPartitions) != nil {
		t.Errorf("partition out of range: %v", err)
	}
}

func TestChangedReportsEachChangeOnce(t *testing.T) {
	t.Parallel()
	table := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Track: true})
	p := partitionOf(testSubject)
	changed := func(at time.Duration) (reported int) {
		table.Changed(limiter.At(epoch+int64(at)), func(partition int, state []byte) {
			reported++
			if partition != p || table.Deposit(limiter.At(epoch), p, state) == nil {
				t.Errorf("partition %d, want %d, and no whole state", partition, p)
			}
		})
		return reported
	}
	l := perHour(5)
	for i, step := range []struct {
		do   func()
		want int
	}{
		{func() {}, 0},
		{func() { take(t, table, l, 0, 0) }, 0},
		{func() { take(t, table, l, 0, 5) }, 1},
		{func() { take(t, table, l, 0, 1) }, 0}, // denied
		{func() { take(t, table, l, time.Hour/5, 1); take(t, table, l, time.Hour/5, 1) }, 1},
		{func() { do(t, table, epoch, callOf(limiter.Reset, testSubject, l, 1)) }, 1},
		{func() { take(t, table, l, 0, 5); table.Copy(limiter.At(epoch), p) }, 0},
		{func() { take(t, table, l, time.Hour, 5); table.Changed(limiter.At(epoch), nil) }, 0},
		{func() { table.Sweep(limiter.At(epoch+int64(9*time.Hour)), 1000) }, 0},
		{func() { take(t, table, l, 9*time.Hour, 5); table.Withdraw(limiter.At(epoch), p) }, 0},
		{func() { table.Open(p); take(t, table, l, 9*time.Hour, 5); table.Discard(p) }, 0},
		{func() { table.Open(p); take(t, table, l, 9*time.Hour, 5) }, 1},
		{func() { // a replica becomes the owner
			whole := table.Withdraw(limiter.At(epoch), p)
			testkit.Must(t, table.Update(limiter.At(epoch), p, whole))
			table.Open(p)
		}, 0},
	} {
		step.do()
		if got := changed(0); got != step.want {
			t.Errorf("step %d: %d states, want %d", i, got, step.want)
		}
	}
}

// A replica that is created and updated during concurrent calls misses none of them.
func TestCopyDuringCalls(t *testing.T) {
	t.Parallel()
	const keys, count, takers = 200, 30, 3
	now := limiter.At(epoch)
	table := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Track: true})
	copied := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Closed: true})
	update := func(p int, state []byte) {
		if err := copied.Update(now, p, state); err != nil {
			t.Error(err)
		}
	}
	var calls sync.WaitGroup
	for range takers {
		calls.Go(func() {
			results := make([]limiter.Result, 1)
			for i := range keys * count {
				if err := table.Do(now, callOf(limiter.Take, subject(i%keys), perHour(takers*count+7), 1), results); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for range 20 {
		for p := range testPartitions {
			update(p, table.Copy(now, p))
			table.Changed(now, update)
		}
	}
	calls.Wait()
	table.Changed(now, update)
	for p := range testPartitions {
		copied.Open(p)
	}
	for i := range keys {
		if r := do(t, copied, epoch, callOf(limiter.Peek, subject(i), perHour(takers*count+7), 1)); r.Remaining != 7 {
			t.Fatalf("key %d: %d remain, want 7", i, r.Remaining)
		}
	}
}

// State returns the counters, and leaves their changes pending for the other replicas.
func TestStateKeepsChanges(t *testing.T) {
	t.Parallel()
	now := limiter.At(epoch)
	p := partitionOf(testSubject)
	l := perHour(5)
	table := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Track: true})
	take(t, table, l, 0, 3)
	other := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Closed: true})
	testkit.Must(t, other.Deposit(now, p, table.State(now, p)))
	if got := take(t, other, l, 0, 1); got.Remaining != 1 {
		t.Errorf("%d remain in the other table, want 1", got.Remaining)
	}
	reported := 0
	table.Changed(now, func(int, []byte) { reported++ })
	if reported != 1 || !table.Has(p) || table.State(now, testPartitions) != nil {
		t.Errorf("%d changes reported, want 1; open: %t", reported, table.Has(p))
	}
}

// flushAndClose closes a partition, and passes its last changes to visit.
func flushAndClose(table *limiter.Table, now limiter.Instant, partition int, visit func(int, []byte)) {
	table.Flush(now, limiter.FlushOptions{Visit: visit, Closes: true, Partition: partition})
}

// Every call is either in the last changes or refused.
func TestClosingFlushDuringCalls(t *testing.T) {
	t.Parallel()
	const count = 1_000_000
	now := limiter.At(epoch)
	p := partitionOf(testSubject)
	l := perHour(count)
	for range testkit.Pick(t, 5, 50) {
		table := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Track: true})
		replica := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Closed: true})
		take(t, table, l, 0, 1)
		admitted := int64(1)
		started := make(chan struct{})
		var taking sync.WaitGroup
		taking.Go(func() {
			call := callOf(limiter.Take, testSubject, l, 1)
			results := make([]limiter.Result, 1)
			for close(started); table.Do(now, call, results) == nil && results[0].Allowed; {
				admitted++
			}
		})
		<-started
		flushAndClose(table, now, p, func(p int, state []byte) {
			if err := replica.Update(now, p, state); err != nil {
				t.Error(err)
			}
		})
		taking.Wait()
		replica.Open(p)
		if got := do(t, replica, epoch, callOf(limiter.Peek, testSubject, l, 0)); got.Remaining != count-admitted || table.Has(p) {
			t.Fatalf("the replica counts %d of %d; open: %t", count-got.Remaining, admitted, table.Has(p))
		}
	}
}

func TestClosingFlushWithoutTracking(t *testing.T) {
	t.Parallel()
	table := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions})
	p := partitionOf(testSubject)
	take(t, table, perHour(5), 0, 1)
	for _, partition := range []int{-1, testPartitions, p} {
		flushAndClose(table, limiter.At(epoch), partition, func(int, []byte) { t.Error("a change was reported") })
	}
	if table.Has(p) || !table.Has((p+1)%testPartitions) || table.Len() != 1 {
		t.Errorf("open: %t, the next partition: %t, %d counters", table.Has(p), table.Has((p+1)%testPartitions), table.Len())
	}
}

// A replica that is given the omitted counters matches the whole state, even if its table is full.
func TestUpdateWithOmittedCounters(t *testing.T) {
	t.Parallel()
	now := limiter.At(epoch)
	p := partitionOf(testSubject)
	l := &limiter.Limit{Algorithm: limiter.FixedWindow, Count: 10, Period: time.Hour}
	owner := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions})
	var ids []limiter.CounterID
	var known []limiter.WindowCount
	for i := range 6 {
		call := callOf(limiter.Take, limiter.Subject{Hi: uint64(i), Lo: testSubject.Lo}, l, int64(i+1))
		do(t, owner, epoch, call)
		id := call.Charges[0].ID(call.Subject)
		ids = append(ids, id)
		known = append(known, limiter.WindowCount{ID: id, Window: owner.Window(id)})
	}
	state := owner.StateWithout(now, p, ids[:4])
	for given, want := range map[int]int{0: 2, 4: 6} {
		replica := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Closed: true, MaxKeys: 1})
		if err := replica.UpdateWith(now, p, state, known[:given]); err != nil || replica.Len() != want {
			t.Fatalf("with %d counters: %v, %d counters, want %d", given, err, replica.Len(), want)
		}
		for _, c := range known[6-want:] {
			if got := replica.Window(c.ID); got != c.Window {
				t.Errorf("with %d counters: %+v, want %+v", given, got, c.Window)
			}
		}
	}
}

func TestUpdatingAKnownCounterDoesNotAllocate(t *testing.T) {
	owner := limiter.NewTestTable(limiter.TableOptions{Track: true})
	replica := limiter.NewTestTable(limiter.TableOptions{Closed: true})
	now := limiter.At(epoch)
	limit := limiter.PerMinute(10)
	testkit.Must(t, owner.Do(now, &limiter.Call{Op: limiter.Take, Charges: []limiter.Charge{{Limit: &limit, Cost: 1}}}, make([]limiter.Result, 1)))
	owner.Changed(now, func(p int, state []byte) {
		for n := range state {
			replica.PrefetchChanges(state[:n]) // a truncated state must not panic
		}
		// The race detector makes sync.Pool drop items.
		if n := testing.AllocsPerRun(100, func() { testkit.Must(t, replica.Update(now, p, state)) }); n > 0 && !race.Enabled {
			t.Errorf("Update makes %v allocations, want 0", n)
		}
	})
	if replica.Len() != 1 {
		t.Errorf("the replica has %d counters, want 1", replica.Len())
	}
}
