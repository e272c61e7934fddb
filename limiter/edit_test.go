package limiter_test

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestEditCounters(t *testing.T) {
	t.Parallel()
	for _, a := range rateAlgorithms {
		table := limiter.NewTestTable(limiter.TableOptions{Partitions: 1})
		call := callOf(limiter.Take, testSubject, limitOf10(a), 3)
		do(t, table, epoch, call)
		now := limiter.At(epoch + int64(time.Second))
		state := table.Copy(now, 0)
		keep := func(id limiter.CounterID, _ *time.Duration, _ *int64) bool {
			return id == call.Charges[0].ID(testSubject).Untagged()
		}
		kept, err := limiter.EditCounters(nil, state, keep)
		restored := limiter.NewTestTable(limiter.TableOptions{Partitions: 1})
		if err := errors.Join(err, restored.Deposit(now, 0, kept)); err != nil {
			t.Fatal(err)
		}
		if got, want := do(t, restored, now.Wall, call), do(t, table, now.Wall, call); got != want {
			t.Errorf("%v: the kept counter gives %+v, want %+v", a, got, want)
		}
		drop := func(limiter.CounterID, *time.Duration, *int64) bool { return false }
		if got, err := limiter.EditCounters([]byte("dst"), state, drop); err != nil || string(got) != "dst" {
			t.Errorf("%v: dropping the counter gives %q, %v; want nothing appended", a, got, err)
		}
		const markerBytes = 18
		counterEnd := len(state) - markerBytes
		for size := 2; size < counterEnd; size++ {
			if _, err := limiter.EditCounters(nil, state[:size], keep); !errors.Is(err, limiter.ErrState) {
				t.Errorf("%v: the first %d bytes give %v, want ErrState", a, size, err)
			}
		}

		// The start of a marker can look like another record, which only Deposit reads.
		for size := counterEnd + 1; size < len(state); size++ {
			edited, err := limiter.EditCounters(nil, state[:size], keep)
			if err == nil {
				err = restored.Deposit(now, 0, edited)
			}
			if !errors.Is(err, limiter.ErrState) {
				t.Errorf("%v: a marker cut at byte %d gives %v, want ErrState", a, size, err)
			}
		}
	}
}
