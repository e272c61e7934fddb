package route

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
)

// slowPeer calls wait before it answers.
type slowPeer struct {
	*scriptedPeer
	wait func(step string)
}

func (p *slowPeer) Do(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	p.wait(p.id + " " + opNames[call.Op])
	return p.scriptedPeer.Do(ctx, deadline, call, results)
}

func TestDoAllOverlapsSlowHolds(t *testing.T) {
	t.Parallel()
	const (
		fast, slow = 100, 12 // round trips that fit in the deadline
		admit      = "e take; b confirm, c confirm, d confirm"
	)
	type rules = map[string][]string
	for _, test := range []struct {
		name     string
		trips    int
		answer   rules
		cooldown string // the member whose limit has one
		want     string // semicolons separate the round trips
	}{
		{"fast owners", fast, nil, "", "b hold; c hold; d hold; " + admit},
		{"admitted", slow, nil, "", "b hold; c hold, d hold; " + admit},
		{"the first denies", slow, rules{"b hold": {"deny"}}, "", "b hold; c peek, d peek, e peek"},
		{"the second denies", slow, rules{"c hold": {"deny"}}, "", "b hold; c hold, d hold; b cancel, d cancel; e peek"},
		{"the failure mode admits", slow, rules{"c hold": {"full"}}, "", "b hold; c hold, d hold; e take; b confirm, d confirm"},
		{"a later cooldown", slow, rules{"c hold": {"deny"}}, "d", "b hold; c hold; b cancel; d peek, e peek"},
		{"contended once", slow, rules{"c hold": {"contended", ""}}, "", "b hold; c hold, d hold; d cancel; c hold; d hold; " + admit},
		{"contended twice", slow, rules{"c hold": {"contended"}}, "", "b hold; c hold, d hold; d cancel; c hold; b cancel; d peek, e peek"},
		{"contended and failed", slow, rules{"c hold": {"contended"}, "d hold": {"full"}}, "", "b hold; c hold, d hold; b cancel; e peek"},
		{"contended and denied", slow, rules{"c hold": {"contended"}, "d hold": {"deny"}}, "", "b hold; c hold, d hold; b cancel; e peek"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var (
					mu     sync.Mutex
					rounds [][]string
					latest time.Time
				)
				s := &script{answer: test.answer, times: map[string]int{}}
				wait := func(step string) {
					mu.Lock()
					if now := time.Now(); now.After(latest) {
						latest = now
						rounds = append(rounds, nil)
					}
					rounds[len(rounds)-1] = append(rounds[len(rounds)-1], step)
					mu.Unlock()
					time.Sleep(s.router.deadline / time.Duration(test.trips))
				}
				owners := []string{"b", "c", "d", "e"}
				peers := map[string]cluster.Peer{}
				for _, id := range owners {
					peers[id] = &slowPeer{&scriptedPeer{script: s, id: id}, wait}
				}
				s.fixture = newFixture(t, peers, "a", "b", "c", "d", "e")
				var asks []Ask
				for i, id := range owners {
					call, results := clustertest.Take(clustertest.SubjectOf(t, s.view, id), clustertest.PerHour(int64(i+1)))
					if id == test.cooldown {
						call.Charges[0].Cooldown = time.Minute
					}
					asks = append(asks, Ask{Call: call, Results: results})
				}
				s.router.DoAll(t.Context(), asks, func(i int) { asks[i].Results[0] = limiter.Result{Allowed: true} })

				var steps []string
				for _, round := range rounds {
					slices.Sort(round)
					steps = append(steps, strings.Join(round, ", "))
				}
				if got := strings.Join(steps, "; "); got != test.want {
					t.Errorf("asked %s\nwant  %s", got, test.want)
				}
			})
		})
	}
}

// replicatedOwner waits a millisecond for its standby after each charge.
type replicatedOwner struct{ Local }

func (o replicatedOwner) Do(call *limiter.Call, results []limiter.Result) (cluster.Kept, error) {
	if call.Op != limiter.Hold {
		time.Sleep(time.Millisecond)
	}
	return o.Local.Do(call, results)
}

func TestDoAllOverlapsLocalConfirmations(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, op := range []limiter.Op{limiter.Take, limiter.Acquire} {
			f := newFixture(t, nil, "a")
			f.router.local = replicatedOwner{f.owner}
			var asks []Ask
			for i := range uint64(4) {
				call, results := clustertest.Take(limiter.Subject{Lo: i + 1}, clustertest.PerHour(10))
				call.Op = op
				call.Conserve = op == limiter.Take
				call.Lease.Lo = 1
				call.TTL = time.Minute
				asks = append(asks, Ask{Call: call, Results: results})
			}
			began := time.Now()
			f.router.DoAll(t.Context(), asks, func(int) { t.Error("the failure mode decided") })
			if took := time.Since(began); took != 2*time.Millisecond {
				t.Errorf("%s took %v, want 2ms", opNames[op], took)
			}
		}
	})
}
