package driver

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

// slowJournal takes a second for every write that a call waits for.
type slowJournal struct{ notebook }

func (j *slowJournal) Keep(id limiter.CounterID, w limiter.Window, count int64) base.Kept {
	j.notebook.Keep(id, w, count)
	return func(time.Duration) error { time.Sleep(time.Second); return nil }
}

// slowOwner returns a function that starts a durableCall, and one that reads the disk.
func slowOwner(t *testing.T) (begin func(limiter.Op, int64) (finish func() bool), stored func() limiter.Window) {
	j := &slowJournal{notebook{kept: make(map[limiter.CounterID]limiter.Window)}}
	o := NewOwner(OwnerOptions{Table: limiter.NewTable(limiter.TableOptions{}), Clock: base.NewClock(), Journal: j})
	begin = func(op limiter.Op, cost int64) func() bool {
		results := make([]limiter.Result, 2)
		kept, err := o.Do(quotaCall(op, cost), results)
		return func() bool {
			if kept != nil {
				err = kept(time.Minute)
			}
			if err != nil {
				t.Error(err)
			}
			return results[1].Allowed
		}
	}
	return begin, func() limiter.Window {
		begin(limiter.Peek, 1) // orders this read with the owner's timers
		defer func() { begin(limiter.Peek, 1)() }()
		return j.kept[quotaCall(limiter.Take, 1).Charges[1].ID(limiter.Subject{Lo: 1})]
	}
}

func TestReservations(t *testing.T) {
	t.Parallel()
	type starter = func(limiter.Op, int64) func() bool
	for name, c := range map[string]struct {
		steps func(begin starter) bool
		used  int64
	}{
		"a cancelled hold leaves the disk": {func(begin starter) bool {
			return begin(limiter.Hold, 4)() && begin(limiter.Cancel, 4)()
		}, 0},
		"a lapsed hold leaves the disk": {func(begin starter) bool {
			defer time.Sleep(time.Minute)
			return begin(limiter.Hold, 4)()
		}, 0},
		"a reset keeps a waiting call's units": {func(begin starter) bool {
			begin(limiter.Take, 3)()
			waiting := begin(limiter.Take, 2)
			return begin(limiter.Reset, 1)() && waiting()
		}, 2},
		"the window ends during the write": {func(begin starter) bool {
			begin(limiter.Take, 3)()
			time.Sleep(time.Hour - 1500*time.Millisecond)
			return begin(limiter.Take, 2)()
		}, 2},
		"the earlier call wins": {func(begin starter) bool {
			first, second, allowed := begin(limiter.Take, 6), begin(limiter.Take, 7), make(chan bool, 1)
			go func() { allowed <- second() }()
			time.Sleep(5 * time.Second)
			return first() && !<-allowed
		}, 6},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				begin, stored := slowOwner(t)
				if !c.steps(begin) {
					t.Error("wrong answer")
				}
				if w := stored(); w.Used != c.used || w.Used > 0 && w.End <= time.Now().UnixNano() {
					t.Errorf("%+v on disk, want %d in the open window", w, c.used)
				}
			})
		})
	}
}
