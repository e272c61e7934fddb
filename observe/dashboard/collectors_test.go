package dashboard

import (
	"context"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// countRequests returns how many updates and snapshots each node asks of the others during work.
func (f *fleet) countRequests(work func()) map[string]int {
	var mu sync.Mutex
	requests := make(map[string]int)
	for name, s := range f.services {
		counted := func(serve peercall.Handler) peercall.Handler {
			return func(ctx context.Context, from string, body []byte) ([]byte, error) {
				if from != name {
					mu.Lock()
					requests[from]++
					mu.Unlock()
				}
				return serve(ctx, from, body)
			}
		}
		s.calls.HandleInline(activity.Service, counted(s.serveUpdate))
		s.calls.Handle(serviceSnapshot, counted(s.serveSnapshot))
	}
	work()
	mu.Lock()
	defer mu.Unlock()
	return maps.Clone(requests)
}

// wantCollectors checks that the named nodes ask each other node once a round, and that the
// rest ask nothing.
func (f *fleet) wantCollectors(names string) {
	f.t.Helper()
	const rounds = 2
	// The fraction keeps the count from beginning at the same instant as a round.
	time.Sleep(2*roundEvery + 137*time.Microsecond)
	got := f.countRequests(func() { time.Sleep(rounds * roundEvery) })
	want := make(map[string]int)
	for name := range strings.FieldsSeq(names) {
		want[name] = rounds * (len(f.services) - 1)
	}
	if !maps.Equal(got, want) {
		f.t.Errorf("the nodes sent %v requests, want %v", got, want)
	}
}

// sendThroughLostClient sends checks of which some are left only in the collectors' histories.
func (f *fleet) sendThroughLostClient() {
	time.Sleep(roundEvery) // until no owner is new
	f.add("lost", cluster.RoleClient)
	f.send(3 * time.Second)
	time.Sleep(2 * roundEvery)
	f.crashService("lost")
	f.Kill("lost")
}

func TestCollectorsAloneSendRequests(t *testing.T) {
	testkit.FullOnly(t)
	for _, owners := range []string{"a b c d", "a b c d e f g h"} {
		t.Run(owners, func(t *testing.T) {
			runFleet(t, owners, func(_ *testing.T, f *fleet) {
				f.add("a-client", cluster.RoleClient)
				f.wantCollectors("a b c")
			})
		})
	}
}

func TestCollectorsExcludePlainAndDeadOwners(t *testing.T) {
	testkit.FullOnly(t)
	runFleetWithDisks(t, "b c d e", func(_ *testing.T, f *fleet) {
		f.Start("a-plain", testcluster.NodeOptions{Role: cluster.RoleOwner})
		f.wantCollectors("b c d")
		f.crashService("b")
		f.PowerOff("b")
		f.wantCollectors("c d e")
	})
}

func TestCollectorsGiveTheHistoryToAnOpenedPage(t *testing.T) {
	testkit.FullOnly(t)
	runFleet(t, "a b c d", func(t *testing.T, f *fleet) {
		f.sendThroughLostClient()
		for _, s := range f.services { // as if the cluster were older than the backlogs
			s.mu.Lock()
			s.history.lineage.Began -= time.Hour
			s.setHistoryLocked(s.history)
			s.mu.Unlock()
		}
		const reports = 3
		requests := f.countRequests(func() {
			for range reports {
				f.report("d")
				time.Sleep(time.Second)
			}
		})
		// The first report also takes a snapshot, and a second update from each member.
		if want := (reports+1)*(len(f.services)-1) + 1; requests["d"] != want {
			t.Errorf("d sent %d requests, want %d", requests["d"], want)
		}
		f.wantTotal(0)
		f.wantCollectors("a b c")
	})
}

func TestCollectorsFailTogether(t *testing.T) {
	long(t)
	runFleetWithDisks(t, "a b c d", func(t *testing.T, f *fleet) {
		f.sendThroughLostClient()
		time.Sleep(standbyEvery)
		failed := []string{"a", "b", "c"}
		for _, name := range failed {
			f.crashService(name)
			f.Kill(name)
		}
		for _, name := range failed {
			f.serve(f.Restart(name))
		}
		time.Sleep(3 * roundEvery)
		for name, s := range f.services {
			if got := checksIn(s.Report(t.Context(), Windows["15m"]).Total); got != f.sent {
				t.Errorf("%s shows %d checks, want %d", name, got, f.sent)
			}
		}
	})
}
