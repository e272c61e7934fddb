package share

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

// shareFixture is the share of node "a", whose view the test sets.
type shareFixture struct {
	view  *cluster.View
	share *Share
}

func newShareFixture(t *testing.T, ids ...string) *shareFixture {
	t.Helper()
	f := &shareFixture{view: clustertest.View(t, nil, ids...)}
	f.share = NewShare(limiter.NewNodeTable(limiter.TableOptions{}), cluster.NewClock(), func() *cluster.View { return f.view })
	return f
}

// admitted makes call n times and returns how often it was admitted.
func admitted(t *testing.T, s *Share, call *limiter.Call, results []limiter.Result, n int) int {
	t.Helper()
	passed := 0
	for range n {
		if err := s.Do(call, results, false); err != nil {
			t.Fatal(err)
		}
		all := true
		for _, r := range results {
			if r.Source != limiter.SourceShare {
				t.Fatalf("source %v", r.Source)
			}
			all = all && r.Allowed
		}
		if all {
			passed++
		}
	}
	return passed
}

func TestShareIsRoundedDown(t *testing.T) {
	t.Parallel()
	limit := func(a limiter.Algorithm, count, burst int64) limiter.Limit {
		return limiter.Limit{Name: "l", Algorithm: a, Count: count, Period: time.Hour, Burst: burst}
	}
	for _, row := range []struct {
		name  string
		limit limiter.Limit
		want  int
	}{
		{"bucket", limit(limiter.TokenBucket, 100, 0), 33},
		{"bucket with burst", limit(limiter.TokenBucket, 100, 20), 6},
		{"window", limit(limiter.FixedWindow, 13, 0), 4},
		{"sliding window", limit(limiter.SlidingWindow, 11, 0), 3},
		{"log", limit(limiter.SlidingLog, 12, 0), 4},
		{"too small to divide", limit(limiter.SlidingLog, 2, 0), 2},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			f := newShareFixture(t, "a", "b", "c")
			call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), row.limit)
			if got := admitted(t, f.share, call, results, 120); got != row.want {
				t.Errorf("admitted %d, want %d", got, row.want)
			}
			if results[0].Limit != row.limit.Count {
				t.Errorf("the limit reads %d", results[0].Limit)
			}
		})
	}
}

// A share of nothing, or too small for the cost, denies all but the first call for
// a finite time: the owner may be back by then.
func TestShareThatIsTooSmallSaysWhenToTryAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // bubbles begin at midnight UTC
		time.Sleep(10 * time.Minute)
		window := limiter.Limit{Name: "w", Algorithm: limiter.FixedWindow, Count: 12, Period: time.Hour}
		bucket := limiter.Limit{Name: "b", Algorithm: limiter.TokenBucket, Count: 30, Period: time.Minute}
		f := newShareFixture(t, "a", "b", "c")
		subject := clustertest.SubjectOf(t, f.view, "b")
		for _, row := range []struct {
			limit limiter.Limit
			cost  int64
			first int
			want  time.Duration
		}{
			{window, 5, 1, time.Minute},    // and not until the hour is over
			{window, 13, 0, limiter.Never}, // more than the limit itself
			{bucket, 20, 1, time.Minute},
			{bucket, 31, 0, limiter.Never},
		} {
			call, results := clustertest.Take(subject, row.limit)
			call.Charges[0].Cost = row.cost
			if got := admitted(t, f.share, call, results, 2); got != row.first || results[0].RetryAfter != row.want {
				t.Errorf("%s cost %d: admitted %d, %+v", row.limit.Name, row.cost, got, results[0])
			}
		}
	})
}

// Several limits are charged all or none, also when one admits only a first call.
func TestShareChargesAllOrNone(t *testing.T) {
	t.Parallel()
	f := newShareFixture(t, "a", "b", "c")
	subject := clustertest.SubjectOf(t, f.view, "b")
	wide := clustertest.PerHour(30)
	none := clustertest.PerHour(1)
	wide.Name = "wide"
	none.Name = "none"
	call, results := clustertest.Take(subject, wide, none)
	if got := admitted(t, f.share, call, results, 20); got != 1 {
		t.Errorf("admitted %d", got)
	}
	call, results = clustertest.Take(subject, wide)
	if got := admitted(t, f.share, call, results, 20); got != 9 {
		t.Errorf("afterwards the wide limit admitted %d, want the other 9 of its share", got)
	}
}

// A share that has denied goes on denying for as long as the limit would.
func TestShareCoolsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t, "a", "b", "c")
		call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), limiter.Limit{Name: "l", Algorithm: limiter.TokenBucket, Count: 1, Period: time.Second})
		call.Charges[0].Cooldown = time.Minute
		call.Charges[0].Extend = true
		for i, row := range []struct {
			after    time.Duration
			admitted int
			want     time.Duration
		}{
			{0, 1, time.Minute},
			{30 * time.Second, 0, time.Minute},
			{time.Minute, 1, time.Minute},
		} {
			time.Sleep(row.after)
			if got := admitted(t, f.share, call, results, 3); got != row.admitted || results[0].RetryAfter != row.want {
				t.Errorf("row %d: admitted %d, %+v", i, got, results[0])
			}
		}
	})
}

func TestClientsShareWithOwners(t *testing.T) {
	t.Parallel()
	f := newShareFixture(t, "b", "c") // a is a client
	f.view.Role = cluster.RoleClient
	f.view.Clients = 3
	call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "b"), clustertest.PerHour(100))
	if got := admitted(t, f.share, call, results, 100); got != 20 {
		t.Errorf("one of 2 owners and 3 clients admitted %d of 100", got)
	}
}

// An owner that does not know the others, such as one that is starting, must
// not take the whole limit for its share.
func TestNoShareWithoutOwners(t *testing.T) {
	t.Parallel()
	f := newShareFixture(t)
	call, results := clustertest.Take(limiter.Subject{Hi: 1}, clustertest.PerHour(100))
	if err := f.share.Do(call, results, false); !errors.Is(err, cluster.ErrNoOwner) {
		t.Errorf("error %v, results %+v", err, results)
	}
}

// A charge to the share can be settled even after more nodes have joined and the share
// has shrunk to nothing.
func TestShareSettlesWhatItHasCharged(t *testing.T) {
	t.Parallel()
	f := newShareFixture(t, "a")
	whole := f.view
	call, results := clustertest.Take(clustertest.SubjectOf(t, f.view, "a"), clustertest.PerHour(3))
	call.Receipt = limiter.ReceiptID{Lo: 1}
	call.Charges[0].Cost = 3
	if err := f.share.Do(call, results, false); err != nil || !results[0].Allowed {
		t.Fatalf("%v, %+v", err, results)
	}
	f.view = clustertest.View(t, nil, "a", "b", "c", "d")
	settle := *call
	settle.Op = limiter.Settle
	settle.Charged = 3
	settle.Charges = []limiter.Charge{call.Charges[0]}
	settle.Charges[0].Cost = 1
	if err := f.share.Do(&settle, results, false); err != nil || !results[0].Allowed {
		t.Errorf("%v, %+v", err, results)
	}
	f.view = whole
	call.Op = limiter.Peek
	if err := f.share.Do(call, results, false); err != nil || results[0].Remaining != 2 {
		t.Errorf("%v, %+v; want 2 left", err, results)
	}
}
