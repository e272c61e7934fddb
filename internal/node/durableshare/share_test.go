package durableshare

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/store"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

type failingStore struct {
	*store.Records
	failing atomic.Bool
}

func (s *failingStore) Put(records map[string][]byte) error {
	if s.failing.Load() {
		return errors.New("no space left")
	}
	return s.Records.Put(records)
}

// ownerless returns the options of a share whose owner decides no durable call.
func ownerless(t *testing.T) (Options, *failingStore) {
	j, err := store.Open(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = j.Close() })
	alone, err := cluster.AloneView("n1")
	if err != nil {
		t.Fatal(err)
	}
	store := &failingStore{Records: j.Bucket(store.Share)}
	o := Options{Store: store, Clock: cluster.NewClockFrom(time.Now), View: func() *cluster.View { return alone }}
	table := limiter.NewNodeTable(limiter.TableOptions{})
	books, err := ledger.Start(ledger.Options{Table: table, Alone: true}, nil, o.Clock)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(books.Close)
	o.Owner = replication.NewOwner(replication.OwnerOptions{Table: table, Clock: o.Clock, Ledger: books})
	o.Router = route.New(route.Options{View: o.View, Local: o.Owner, Locator: o.Owner, Clock: o.Clock})
	o.Rest = share.NewShare(limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 64}), o.Clock, o.View)
	return o, store
}

func TestFailedAndRepeatedCallsAreNotCharged(t *testing.T) {
	o, store := ownerless(t)
	limit := limiter.Limit{Algorithm: limiter.Quota, Count: 20, Period: time.Hour, Align: limiter.AlignFirst, Durable: true}
	call := &limiter.Call{Charges: []limiter.Charge{{Limit: &limit, Tag: limit.Tag(), Cost: 3}}}
	results := make([]limiter.Result, 1)

	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	store.failing.Store(true)
	if err := s.Do(t.Context(), nil, call, results); !errors.Is(err, cluster.ErrNotKept) || s.Pending() != 0 {
		t.Fatalf("got %v and %d pending entries, want ErrNotKept and none", err, s.Pending())
	}
	_ = s.Sync(t.Context()) // the write that undoes the call fails too
	store.failing.Store(false)
	for i, want := range []int64{7, 4} {
		if err := s.Do(t.Context(), nil, call, results); err != nil || !results[0].Allowed || results[0].Remaining != want {
			t.Fatalf("got %+v, %v; want %d left", results[0], err, want)
		}
		s, err = Open(o)
		if err != nil || s.Pending() != i+1 {
			t.Fatalf("reopened with %d pending entries, %v; want %d", s.Pending(), err, i+1)
		}
	}
	call.ID = limiter.CallID{Hi: 1}
	for i := range 3 { // the share has room for only one
		if err := s.Do(t.Context(), nil, call, results); err != nil || !results[0].Allowed || results[0].Repeated != (i > 0) || s.Pending() != 3 {
			t.Fatalf("call %d with one ID: %+v, %v, %d pending entries", i+1, results[0], err, s.Pending())
		}
	}
}

func TestSoftLifetimeLimit(t *testing.T) {
	o, _ := ownerless(t)
	call, results := clustertest.Take(limiter.Subject{Lo: 1}, limiter.Limit{
		Algorithm: limiter.Quota, Count: 2, Period: time.Hour, Align: limiter.AlignCalendar, Calendar: limiter.Lifetime, Durable: true, Soft: true,
	})
	call.Charges[0].Cost = 5
	call.TTL = time.Hour
	var s *Share
	for i, step := range []struct {
		op      limiter.Op
		allowed bool
	}{{limiter.Take, true}, {limiter.Take, true}, {limiter.Pause, false}, {limiter.Take, false}} {
		var err error
		s, err = Open(o)
		if err != nil {
			t.Fatal(err)
		}
		s.nextBatch() // which sweeps
		if err := s.Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		call.Op = step.op
		if err = s.Do(t.Context(), nil, call, results); err != nil || results[0].Allowed != step.allowed {
			t.Fatalf("step %d: %+v, %v", i, results[0], err)
		}
	}
	if s.Pending() != 2 || results[0].Excess != 8 {
		t.Errorf("%d pending entries and an excess of %d, want 2 and 8", s.Pending(), results[0].Excess)
	}
}

var hourlyQuota = limiter.Limit{Algorithm: limiter.Quota, Count: 20, Period: time.Hour, Align: limiter.AlignFirst, Durable: true}

func TestRequestIsStoredWholeOrNotAtAll(t *testing.T) {
	o, _ := ownerless(t)
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	do := func(r *Request, op limiter.Op, key uint64) {
		call, results := clustertest.Take(limiter.Subject{Lo: key}, hourlyQuota)
		call.Op = op
		if err := s.Do(t.Context(), r, call, results); err != nil || !results[0].Allowed {
			t.Fatalf("got %+v, %v", results[0], err)
		}
	}
	wantAfterCrash := func(want int) {
		t.Helper()
		restarted, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		if got := restarted.Pending(); got != want {
			t.Fatalf("a crash leaves %d checks, want %d", got, want)
		}
	}
	var r Request
	do(&r, limiter.Hold, 1)
	do(nil, limiter.Take, 2) // another request's write
	wantAfterCrash(1)
	do(&r, limiter.Take, 3)
	wantAfterCrash(3)
	s.End(t.Context(), &r, false)
	wantAfterCrash(1)
}

func TestSplitSettlement(t *testing.T) {
	call, _ := clustertest.Take(limiter.Subject{}, clustertest.PerHour(5), hourlyQuota)
	call.Receipt = limiter.ReceiptID{Hi: 4, Lo: 6}
	call.Stamp = &limiter.Stamp{Estimates: []int64{1, 9}}
	got := split(call).durable.call
	if !slices.Equal(got.Stamp.Estimates, []int64{9}) {
		t.Errorf("the quota has the estimates %v, want 9", got.Stamp.Estimates)
	}
	if want := (limiter.ReceiptID{Hi: 4, Lo: 7}); got.Receipt != want {
		t.Errorf("the quota has the receipt %v, but stored calls have %v", got.Receipt, want)
	}
}

// slowStore finishes no write until release is closed.
type slowStore struct {
	Store
	release chan struct{}
}

func (s slowStore) Put(records map[string][]byte) error {
	<-s.release
	return s.Store.Put(records)
}

func TestLateWriteStillCountsASoftCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for soft, want := range map[bool]int{true: 1, false: 0} {
			o, _ := ownerless(t)
			store := slowStore{o.Store, make(chan struct{})}
			o.Store = store
			s, err := Open(o)
			testkit.Must(t, err)
			limit := hourlyQuota
			limit.Soft = soft
			call, results := clustertest.Take(limiter.Subject{Lo: 1}, limit)
			if err := s.Do(t.Context(), nil, call, results); (err == nil) != soft {
				t.Errorf("soft is %v, and the error %v", soft, err)
			}
			close(store.release)
			testkit.Must(t, s.Sync(t.Context()))
			restarted, err := Open(o)
			testkit.Must(t, err)
			if got := restarted.Pending(); got != want {
				t.Errorf("soft is %v, and %d checks are stored", soft, got)
			}
		}
	})
}
