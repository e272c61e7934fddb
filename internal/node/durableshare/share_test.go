package durableshare

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/driver"
	"github.com/murmurate/murmurate/internal/cluster/route"
	"github.com/murmurate/murmurate/journal"
	"github.com/murmurate/murmurate/limiter"
)

type failingStore struct {
	*journal.Records
	failing atomic.Bool
}

func (s *failingStore) Put(records map[string][]byte) error {
	if s.failing.Load() {
		return errors.New("no space left")
	}
	return s.Records.Put(records)
}

func TestFailedAndRepeatedCallsAreNotCharged(t *testing.T) {
	j, err := journal.Open(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = j.Close() })
	alone, err := base.AloneView("n1")
	if err != nil {
		t.Fatal(err)
	}
	store := &failingStore{Records: j.Bucket(journal.Share)}
	o := Options{Store: store, Clock: base.NewClockFrom(time.Now), View: func() *base.View { return alone }}
	o.Owner = driver.NewOwner(driver.OwnerOptions{Table: limiter.NewTable(limiter.TableOptions{}), Clock: o.Clock})
	o.Router = route.New(route.Options{View: o.View, Local: o.Owner, Locator: o.Owner, Clock: o.Clock})
	limit := limiter.Limit{Algorithm: limiter.Quota, Count: 20, Period: time.Hour, Align: limiter.AlignFirst, Durable: true}
	call := &limiter.Call{Charges: []limiter.Charge{{Limit: &limit, Tag: limit.Tag(), Cost: 3}}}
	results := make([]limiter.Result, 1)

	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	store.failing.Store(true)
	if err := s.Do(t.Context(), call, results); !errors.Is(err, cluster.ErrNotKept) || s.Pending() != 0 {
		t.Fatalf("got %v and %d pending entries, want ErrNotKept and none", err, s.Pending())
	}
	_ = s.sync(t.Context()) // the write that undoes the call fails too
	store.failing.Store(false)
	for i, want := range []int64{7, 4} {
		if err := s.Do(t.Context(), call, results); err != nil || !results[0].Allowed || results[0].Remaining != want {
			t.Fatalf("got %+v, %v; want %d left", results[0], err, want)
		}
		if s, err = Open(o); err != nil || s.Pending() != i+1 {
			t.Fatalf("reopened with %d pending entries, %v; want %d", s.Pending(), err, i+1)
		}
	}
	call.ID = limiter.CallID{Hi: 1}
	for i := range 3 { // the share has room for only one
		if err := s.Do(t.Context(), call, results); err != nil || !results[0].Allowed || results[0].Repeated != (i > 0) || s.Pending() != 3 {
			t.Fatalf("call %d with one ID: %+v, %v, %d pending entries", i+1, results[0], err, s.Pending())
		}
	}
}
