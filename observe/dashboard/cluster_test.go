package dashboard

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// fleet is a cluster on virtual time whose nodes run a Service.
type fleet struct {
	*testcluster.Cluster
	t        *testing.T
	taps     map[string]*observe.Tap
	services map[string]*Service
	starts   int
	sent     uint64
	hasDisks bool
}

func runFleet(t *testing.T, names string, test func(t *testing.T, f *fleet)) {
	new(fleet).run(t, names, test)
}

// runFleetWithDisks gives each node a data directory. A killed node then stays a member that is
// down, whereas one without a directory is evicted at once.
func runFleetWithDisks(t *testing.T, names string, test func(t *testing.T, f *fleet)) {
	f := &fleet{hasDisks: true}
	f.run(t, names, test)
}

func (f *fleet) run(t *testing.T, names string, test func(t *testing.T, f *fleet)) {
	synctest.Test(t, func(t *testing.T) {
		f.t = t
		f.taps = make(map[string]*observe.Tap)
		f.services = make(map[string]*Service)
		f.Cluster = testcluster.New(t, testcluster.Options{
			Policies:   []policy.Policy{{Name: "api", Limits: []limiter.Limit{{Algorithm: limiter.TokenBucket, Count: 5, Period: time.Second}}}},
			EvictAfter: 20 * time.Second,
			Disks:      f.hasDisks,
			Observer: func(name string) murmurate.Observer {
				m := observe.New(observe.Options{Policies: []string{"api"}})
				f.taps[name] = m.NewTap()
				return struct {
					*observe.Metrics
					*observe.Tap
				}{m, f.taps[name]}
			},
		})
		defer func() {
			for name := range f.services {
				f.crashService(name)
			}
		}()
		for name := range strings.FieldsSeq(names) {
			f.add(name, cluster.RoleOwner)
		}
		f.Await(10*time.Second, "agreement", f.Agree)
		time.Sleep(2 * time.Second)
		test(t, f)
	})
}

func (f *fleet) add(name string, role cluster.Role) {
	f.serve(f.Start(name, testcluster.NodeOptions{Role: role}))
}

// serve starts a Service. No two have the same phase, as if their wall clocks all differed.
func (f *fleet) serve(n *testcluster.Node) {
	f.starts++
	o := Options{Node: n.Node, Zone: "zone-" + n.Name(), Tap: f.taps[n.Name()], Reloads: func() activity.Reloads { return activity.Reloads{} }}
	f.services[n.Name()] = start(o, time.Now(), time.Duration(f.starts)*7310*time.Millisecond%time.Minute)
}

func (f *fleet) crashService(name string) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	f.services[name].Stop(ended)
	delete(f.services, name)
}

func (f *fleet) stop(name string) {
	f.services[name].Stop(f.t.Context())
	delete(f.services, name)
	f.Stop(name)
}

// send gives each node that has a Service ten checks a second.
func (f *fleet) send(d time.Duration) {
	for range d / (100 * time.Millisecond) {
		next := time.Now().Add(100 * time.Millisecond)
		for name := range f.services {
			f.Node(name).Allow(f.t.Context(), "api", "key")
			f.sent++
		}
		time.Sleep(time.Until(next))
	}
}

func (f *fleet) report(name string) *Report {
	f.t.Helper()
	began := time.Now()
	r := f.services[name].Report(f.t.Context(), Windows["5m"])
	if took := time.Since(began); took > 500*time.Millisecond {
		f.t.Errorf("the report of %s took %v", name, took)
	}
	return r
}

// wantTotal checks that every node shows all checks but at most lost.
func (f *fleet) wantTotal(lost uint64) {
	f.t.Helper()
	time.Sleep(3 * activity.TickLength)
	for name := range f.services {
		r := f.report(name)
		if got := checksIn(r.Total); got > f.sent || got < f.sent-lost || checksIn(r.Policies[0].Series) != got {
			f.t.Errorf("%s shows %d checks, and %d by policy; %d were sent", name, got, checksIn(r.Policies[0].Series), f.sent)
		}
	}
}

// wantEvents checks what every node says about a member, the oldest first.
func (f *fleet) wantEvents(member string, want ...string) {
	f.t.Helper()
	for name := range f.services {
		var got []string
		for _, e := range slices.Backward(f.report(name).Events) {
			if e.Member == member {
				got = append(got, strings.TrimPrefix(e.Message, member+" "))
			}
		}
		if !slices.Equal(got, want) {
			f.t.Errorf("%s says of %s: %q, want %q", name, member, got, want)
		}
	}
}

func (f *fleet) wantProblems(name string, want ...string) {
	f.t.Helper()
	var got []string
	for _, p := range f.report(name).Problems {
		got = append(got, p.Summary)
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("%s has the problems %q, want %q", name, got, want)
	}
}

func sum(values []*uint64) (n uint64) {
	for _, v := range values {
		if v != nil {
			n += *v
		}
	}
	return n
}

func checksIn(s Series) uint64 { return sum(s.Admitted) + sum(s.Denied) + sum(s.Errors) }

func memberIn(r *Report, name string) Member {
	return r.Members[slices.IndexFunc(r.Members, func(m Member) bool { return m.ID == name })]
}

// long skips a test that spends seconds on handoffs, unless "e2e/long/run activity" runs it.
func long(t *testing.T) {
	t.Helper()
	if os.Getenv("E2E_LONG") == "" {
		t.Skip("set E2E_LONG=1")
	}
}

const joined = "joined the cluster."

func TestNewestStepHasNoDip(t *testing.T) {
	testkit.FullOnly(t)
	runFleet(t, "a b", func(t *testing.T, f *fleet) {
		f.send(10 * time.Second)
		for range 20 {
			f.send(700 * time.Millisecond)
			r := f.report("b")
			last := len(r.Total.Admitted) - 1
			if got := *r.Total.Admitted[last] + *r.Total.Denied[last]; got != 40 {
				t.Errorf("the newest step has %d checks, want 40", got)
			}
			if age := r.Now - r.Start - int64(last+1)*r.StepMillis; age < -500 || age > 4000 {
				t.Errorf("the newest step ended %d ms ago", age)
			}
		}
		if m := memberIn(f.report("a"), "b"); m.Zone != "zone-b" || m.ChecksPerSecond != 10 || !m.Reporting {
			t.Errorf("got %+v", m)
		}
		f.wantTotal(0)
		f.wantProblems("a")
	})
}

func TestReportShowsWhoServesTheKeysOfADeadNode(t *testing.T) {
	testkit.FullOnly(t)
	runFleet(t, "a b c", func(t *testing.T, f *fleet) {
		f.crashService("c")
		f.PowerOff("c")
		time.Sleep(6 * time.Second)
		for name := range f.services {
			r := f.report(name)
			c := memberIn(r, "c")
			if by := c.ServedBy; len(by) != 2 || math.Abs(by["a"]+by["b"]-c.Owned) > 1e-9 {
				t.Errorf("%s says that %v serve the %v that c owns", name, by, c.Owned)
			}
			if by := memberIn(r, "a").ServedBy; len(by) > 0 {
				t.Errorf("%s says that %v serve for a", name, by)
			}
		}
	})
}

func TestKilledNodeStaysInTheHistoryThatNobodyWatched(t *testing.T) {
	long(t)
	runFleetWithDisks(t, "a b c", func(t *testing.T, f *fleet) {
		f.send(21 * time.Second)
		f.crashService("c")
		f.Kill("c")
		time.Sleep(5 * time.Second)
		f.add("d", cluster.RoleOwner)
		time.Sleep(4 * time.Second)
		if m := memberIn(f.report("d"), "c"); m.State != stateDown || m.Zone != "zone-c" {
			t.Errorf("got %+v", m)
		}
		f.send(25 * time.Second)
		f.wantTotal(70)
		f.wantEvents("c", joined, "is down.", "was evicted. The other nodes own its keys.")
		f.wantProblems("d")
	})
}

func TestKilledNodeStaysInTheHistoryOfItsSuccessor(t *testing.T) {
	runFleet(t, "a b", func(_ *testing.T, f *fleet) {
		f.send(21 * time.Second)
		f.crashService("b")
		f.Kill("b")
		time.Sleep(2 * time.Second)
		f.serve(f.Restart("b"))
		f.wantTotal(70)
		f.wantEvents("b", joined, "is down.", "restarted.")
	})
}

func TestRollingReplacementKeepsEverything(t *testing.T) {
	long(t)
	runFleet(t, "a b c", func(t *testing.T, f *fleet) {
		for _, name := range []string{"a", "b", "c"} {
			f.send(3300 * time.Millisecond)
			f.add(name+"2", cluster.RoleOwner)
			f.send(2 * time.Second)
			f.stop(name)
		}
		time.Sleep(10 * time.Second)
		f.wantTotal(0)
		f.wantEvents("b", joined, "left the cluster.")
		f.wantEvents("b2", joined)
		if e := f.report("c2").Events[0]; !strings.HasPrefix(e.Message, "Handoffs finished") {
			t.Errorf("the last event is %+v", e)
		}
	})
}

func TestFailureShowsWithinThreeSeconds(t *testing.T) {
	long(t)
	for name, fail := range map[string]func(*testcluster.Cluster, string){
		"kill": (*testcluster.Cluster).Kill, "power off": (*testcluster.Cluster).PowerOff,
	} {
		t.Run(name, func(t *testing.T) {
			runFleet(t, "a b c", func(t *testing.T, f *fleet) {
				f.crashService("c")
				fail(f.Cluster, "c")
				for failed := time.Now(); memberIn(f.report("a"), "c").State != stateDown; time.Sleep(100 * time.Millisecond) {
					if time.Since(failed) > 1900*time.Millisecond { // the page polls once a second
						t.Fatal("c is not down")
					}
				}
				f.wantProblems("a", "c is down.")
				time.Sleep(2 * time.Second)
				f.serve(f.Restart("c"))
				time.Sleep(12 * time.Second)
				f.wantProblems("a")
				f.wantEvents("c", joined, "is down.", "restarted.")
			})
		})
	}
}

func TestShortStallIsNotAnOutage(t *testing.T) {
	long(t)
	runFleet(t, "a b c", func(_ *testing.T, f *fleet) {
		for range 5 {
			f.Stall("c", 400*time.Millisecond)
			time.Sleep(3200 * time.Millisecond)
		}
		f.wantEvents("c", joined)
	})
}

func TestSplitHealsWithoutCountingTwice(t *testing.T) {
	long(t)
	runFleet(t, "a b c", func(t *testing.T, f *fleet) {
		f.send(3 * time.Second)
		f.Cut([]string{"a", "b"}, []string{"c"})
		f.send(9 * time.Second)
		f.wantProblems("c", "c cannot reach a majority of the owners.", "a and b are down.")
		f.Heal()
		time.Sleep(20 * time.Second)
		f.wantTotal(0)
		f.wantProblems("c")
		events := fmt.Sprint(f.report("c").Events)
		for _, want := range []string{"a is back", "c lost contact", "c regained contact"} {
			if strings.Count(events, want) != 1 {
				t.Errorf("want %q once in %s", want, events)
			}
		}
	})
}

func TestClientsAndPlainNodes(t *testing.T) {
	runFleet(t, "a", func(_ *testing.T, f *fleet) {
		f.add("client", cluster.RoleClient)
		f.add("b", cluster.RoleClient)
		f.Start("plain", testcluster.NodeOptions{Role: cluster.RoleClient})
		f.send(10 * time.Second)
		f.stop("b") // unseen by the client
		f.send(10 * time.Second)
		f.wantTotal(0)
		f.wantProblems("a", "The charts lack the checks of plain.")
		f.crashService("client")
		f.Kill("client")
		for range 2 {
			time.Sleep(time.Second)
			f.report("a")
		}
		f.wantProblems("a", "client is down.", "The charts lack the checks of plain.")
	})
}

// Embedded nodes report their checks. They collect nothing, so the only server must not stand by for them.
func TestEmbeddedNodesReport(t *testing.T) {
	testcluster.Run(t, 4, func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Nodes()
		login := policy.Request{Key: "ana", Isolated: true, Limit: &limiter.Limit{Name: "login", Algorithm: limiter.SlidingLog, Count: 5, Period: time.Hour}}
		for i := range 300 {
			nodes[i%3].Check(t.Context(), login)
		}
		s := Start(Options{Node: nodes[3].Node, Tap: observe.New(observe.Options{}).NewTap(), Reloads: noReloads})
		defer s.Stop(t.Context())
		time.Sleep(20 * time.Second)

		r := s.Report(t.Context(), Windows["5m"])
		if len(r.Problems) > 0 || sum(r.Total.Admitted) != 5 || sum(r.Total.Denied) != 295 {
			t.Errorf("%d admitted, %d denied, problems %v", sum(r.Total.Admitted), sum(r.Total.Denied), r.Problems)
		}
		if p := r.Policies[len(r.Policies)-1]; p.Name != "inline" || p.Limits[0].Denied != 295 {
			t.Errorf("got %+v", p.Limits)
		}
		if !s.needsRound() {
			t.Error("the server leaves the rounds to embedded nodes")
		}
	})
}

func TestNodeThatIsEvictedAtOnceStaysInTheHistory(t *testing.T) {
	long(t)
	runFleet(t, "a b c", func(_ *testing.T, f *fleet) {
		f.send(21 * time.Second)
		f.crashService("c")
		f.Kill("c")
		time.Sleep(5 * time.Second)
		f.add("d", cluster.RoleOwner)
		f.send(25 * time.Second)
		f.wantTotal(70)
		f.wantProblems("d")
	})
}
