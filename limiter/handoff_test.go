package limiter_test

import (
	"errors"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func TestClosedPartitions(t *testing.T) {
	t.Parallel()
	table := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Closed: true})
	call := callOf(limiter.Take, testSubject, perHour(5), 1)
	results := make([]limiter.Result, 1)
	p := partitionOf(testSubject)
	for range 2 {
		if err := table.Do(limiter.At(epoch), call, results); !errors.Is(err, limiter.ErrElsewhere) || table.Has(p) {
			t.Errorf("closed: %v", err)
		}
		table.Open(p)
		if err := table.Do(limiter.At(epoch), call, results); err != nil || !table.Has(p) || table.Has((p+1)%testPartitions) {
			t.Errorf("opened: %v", err)
		}
		table.Withdraw(limiter.At(epoch), p)
	}
	for _, none := range []int{-1, testPartitions, math.MaxInt} {
		table.Open(none)
		state := table.Withdraw(limiter.At(epoch), none)
		if err := table.Deposit(limiter.At(epoch), none, []byte{1}); !errors.Is(err, limiter.ErrState) || state != nil || table.Has(none) {
			t.Errorf("partition %d: %v, state %v", none, err, state)
		}
	}
}

func TestDiscardRemovesOnlyItsPartition(t *testing.T) {
	t.Parallel()
	const subjects = 200
	table := limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, MaxKeys: subjects})
	discarded := partitionOf(testSubject)
	remain := 0
	do(t, table, epoch, callOf(limiter.Take, testSubject, perHour(5), 1))
	for i := range uint64(subjects - 1) {
		subject := limiter.Subject{Hi: i, Lo: i * 0x9e3779b97f4a7c15}
		do(t, table, epoch, callOf(limiter.Take, subject, perHour(5), 1))
		if partitionOf(subject) != discarded {
			remain++
		}
	}

	table.Discard(discarded)
	table.Discard(testPartitions) // does not exist
	if table.Has(discarded) || table.Len() != remain {
		t.Errorf("open: %t, with %d counters; want closed, with %d", table.Has(discarded), table.Len(), remain)
	}
}

// A counter that was restored from a backup merges with one from a handoff, and the higher count
// wins.
func TestDepositMergesWithRestoredCounter(t *testing.T) {
	t.Parallel()
	quota := &limiter.Limit{Algorithm: limiter.Quota, Count: 100, Period: time.Hour}
	end := epoch - epoch%int64(time.Hour) + int64(time.Hour)
	for _, spent := range []int64{5, 50} {
		from := newTable()
		to := limiter.NewTestTable(limiter.TableOptions{})
		call := callOf(limiter.Take, testSubject, quota, 20)
		do(t, from, epoch, call)
		testkit.Value(to.Raise(limiter.At(epoch), call.Charges[0].ID(testSubject), limiter.Window{Used: spent, End: end}))
		p := int(testSubject.Point() >> (64 - 12))
		testkit.Must(t, to.Deposit(limiter.At(epoch), p, from.Withdraw(limiter.At(epoch), p)))
		call.Op = limiter.Peek
		if got, want := do(t, to, epoch, call).Remaining, 100-max(spent, 20); got != want || to.Len() != 1 {
			t.Errorf("%d remain in %d counters, want %d", got, to.Len(), want)
		}
	}
}

// A table accepts a handoff beyond MaxKeys. New keys then get no counters until there is room
// again.
func TestDepositIntoAFullTable(t *testing.T) {
	t.Parallel()
	from := limiter.NewTable(limiter.TableOptions{Partitions: 1})
	to := limiter.NewTable(limiter.TableOptions{Partitions: 1, MaxKeys: 10})
	for i := range 100 {
		do(t, from, epoch, callOf(limiter.Take, subject(i), perHour(5), 5))
	}
	state := from.Withdraw(limiter.At(epoch), 0)
	if perKey := len(state) / 100; perKey > 40 {
		t.Errorf("a bucket takes %d bytes", perKey)
	}
	if err := to.Deposit(limiter.At(epoch), 0, state); err != nil || to.Len() != 100 {
		t.Fatalf("%v, %d of 100 counters", err, to.Len())
	}
	err := to.Do(limiter.At(epoch), callOf(limiter.Take, subject(100), perHour(5), 1), make([]limiter.Result, 1))
	if !errors.Is(err, limiter.ErrFull) || to.Len() != 100 {
		t.Errorf("a new key: %v, %d counters", err, to.Len())
	}
	if r := do(t, to, epoch, callOf(limiter.Take, subject(99), perHour(5), 1)); r.Allowed {
		t.Errorf("a key that was handed over: %+v", r)
	}
	later := epoch + int64(2*time.Hour)
	if r := do(t, to, later, callOf(limiter.Take, subject(100), perHour(5), 1)); !r.Allowed {
		t.Errorf("a new key, once the others have expired: %+v", r)
	}
}

// Handoffs during concurrent calls do not change how many are admitted.
func TestHandoffDuringCalls(t *testing.T) {
	t.Parallel()
	tables := [2]*limiter.Table{
		limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions}),
		limiter.NewTestTable(limiter.TableOptions{Partitions: testPartitions, Closed: true}),
	}
	const keys, count, takers = 20, 50, 4
	now := limiter.At(epoch)
	done := make(chan struct{})
	var mover, calls sync.WaitGroup
	mover.Go(func() {
		for from := 0; ; from = 1 - from {
			for p := range testPartitions {
				if err := tables[1-from].Deposit(now, p, tables[from].Withdraw(now, p)); err != nil {
					t.Error(err)
				}
			}
			select {
			case <-done:
				return
			default:
			}
		}
	})
	var admitted [takers][keys]int
	for taker := range takers {
		calls.Go(func() {
			results := make([]limiter.Result, 1)
			for i := range keys * count {
				call := callOf(limiter.Take, subject(i%keys), perHour(count), 1)
				for at := 0; ; at = 1 - at {
					err := tables[at].Do(now, call, results)
					if err == nil {
						break
					}
					if !errors.Is(err, limiter.ErrElsewhere) {
						t.Error(err)
						return
					}
				}
				if results[0].Allowed {
					admitted[taker][i%keys]++
				}
			}
		})
	}
	calls.Wait()
	close(done)
	mover.Wait()
	for key := range keys {
		sum := 0
		for taker := range takers {
			sum += admitted[taker][key]
		}
		if sum != count {
			t.Errorf("key %d: %d admitted, want %d", key, sum, count)
		}
	}
}
