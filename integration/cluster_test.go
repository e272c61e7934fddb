package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// hundredADay is a default policy whose window starts at the first call, whatever the time of day.
var hundredADay = policy.Policy{Name: policy.DefaultName, Limits: []limiter.Limit{
	{Algorithm: limiter.FixedWindow, Count: 100, Period: 24 * time.Hour, Align: limiter.AlignFirst},
}}

// nodesOf returns the running nodes of c, in start order.
func nodesOf(c *testcluster.Cluster) []*murmurate.Node {
	var nodes []*murmurate.Node
	for _, n := range c.Nodes() {
		nodes = append(nodes, n.Node)
	}
	return nodes
}

// loopbackNodes starts a cluster on real sockets and real time. A nil set means hundredADay.
func loopbackNodes(t testing.TB, size int, set *policy.Set, change ...func(*murmurate.Options)) []*murmurate.Node {
	t.Helper()
	if set == nil {
		set = policies(t, hundredADay)
	}
	var nodes []*murmurate.Node
	var seed []string
	for i := range size {
		o := murmurate.Options{
			Name: fmt.Sprintf("n%d", i+1), Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0",
			Join: seed, Policies: set,
		}
		for _, f := range change {
			f(&o)
		}
		n := start(t, o)
		nodes = append(nodes, n)
		seed = []string{nodes[0].GossipAddr().String()}
	}
	for _, n := range nodes {
		testkit.Eventually(t, n.Name()+" to be ready among all", func() bool {
			r := n.Readiness() // which on a slow machine is ready before all is well
			well := !slices.ContainsFunc(r.Conditions, func(c cluster.Condition) bool { return !c.OK })
			return r.Ready && well && !r.Alone && len(n.Members()) == size && n.Digest() == nodes[0].Digest()
		})
	}
	return nodes
}

// withoutStandby leaves what is asked of a dead owner to the failure mode.
func withoutStandby(o *murmurate.Options) { o.NoStandby = true }

func TestParallelChecksOverThreeNodesAreExact(t *testing.T) {
	t.Parallel()
	nodes := loopbackNodes(t, 3, nil)
	for round := range testkit.Pick(t, 2, 10) {
		var admitted atomic.Int64
		var calls sync.WaitGroup
		for i := range 500 {
			calls.Go(func() {
				d, err := nodes[i%3].Check(t.Context(), policy.Request{
					Key:   fmt.Sprint("crowd-", round),
					Limit: &limiter.Limit{Algorithm: limiter.TokenBucket, Count: 40, Period: time.Hour},
				})
				if err != nil {
					t.Error(err)
				}
				if d.Allowed {
					admitted.Add(1)
				}
			})
		}
		calls.Wait()
		if admitted.Load() != 40 {
			t.Errorf("round %d: admitted %d of 500, want 40", round, admitted.Load())
		}
	}
}

func TestEveryNodeGivesTheSameAnswer(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		nodes := nodesOf(c)
		for key := range 20 {
			r := policy.Request{Policy: "default", Key: fmt.Sprint("same-", key)}
			for i, n := range nodes {
				d, err := n.Check(t.Context(), r)
				if err != nil || d.Remaining != int64(99-i) || d.Source != limiter.SourceOwner {
					t.Errorf("key %d by %s: %v, %+v", key, n.Name(), err, d)
				}
				mine, err := n.OwnerOf("default", r.Key)
				theirs, _ := nodes[0].OwnerOf("default", r.Key)
				if err != nil || mine != theirs {
					t.Errorf("%s says that %s owns key %d, n1 says %s", n.Name(), mine, key, theirs)
				}
			}
			if d, err := nodes[key%3].Reset(t.Context(), "default", r.Key); err != nil || d.Remaining != 100 {
				t.Errorf("reset: %v, %+v", err, d)
			}
		}
	}, hundredADay)
}

func TestSeveralLimitsAreAllOrNone(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	p := policy.Policy{Name: "api", Limits: []limiter.Limit{
		{Name: "narrow", Algorithm: limiter.FixedWindow, Count: 3, Period: 24 * time.Hour, Align: limiter.AlignFirst},
		{Name: "wide", Algorithm: limiter.TokenBucket, Count: 100, Period: 24 * time.Hour},
	}}
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		nodes := nodesOf(c)
		for i := range 9 {
			d, err := nodes[i%3].Check(t.Context(), policy.Request{Policy: "api", Key: "k"})
			if err != nil || d.Allowed != (i < 3) {
				t.Fatalf("call %d: %v, %+v", i+1, err, d)
			}
			wide := d.Limits[1]
			if want := int64(100 - min(i+1, 3)); wide.Name != "api/wide" || wide.Remaining != want {
				t.Errorf("call %d: the wide limit has %d left, want %d", i+1, wide.Remaining, want)
			}
			if i >= 3 && fmt.Sprint(d.DeniedBy()) != "[api/narrow]" {
				t.Errorf("denied by %v", d.DeniedBy())
			}
		}
	}, p)
}

// A dead owner's keys are decided by the policy's failure mode, and every
// decision says so.
func TestFailureModes(t *testing.T) {
	t.Parallel()
	limits := []limiter.Limit{{Algorithm: limiter.TokenBucket, Count: 100, Period: time.Hour}}
	set := policies(t,
		policy.Policy{Name: "local", Limits: limits},
		policy.Policy{Name: "allow", Limits: limits, OnUnreachable: policy.Allow},
		policy.Policy{Name: "deny", Limits: limits, OnUnreachable: policy.Deny},
	)
	nodes := loopbackNodes(t, 3, set, withoutStandby)
	asked := nodes[0]
	dead := nodes[2]
	keys := map[string]string{"local": ownedBy(t, dead, "local"), "allow": ownedBy(t, dead, "allow"), "deny": ownedBy(t, dead, "deny")}
	kill(dead)
	for name, want := range map[string]struct {
		source   limiter.Source
		admitted int
	}{
		"local": {limiter.SourceShare, 33},
		"allow": {limiter.SourceFailOpen, 100},
		"deny":  {limiter.SourceFailClosed, 0},
	} {
		admitted := 0
		for range 100 {
			d, err := asked.Check(t.Context(), policy.Request{Policy: name, Key: keys[name]})
			if !errors.Is(err, cluster.ErrUnreachable) || d.Source != want.source {
				t.Fatalf("%s: %v, %+v", name, err, d)
			}
			if d.Allowed {
				admitted++
			} else if d.RetryAfter <= 0 {
				t.Errorf("%s: denied with retry after %v", name, d.RetryAfter)
			}
		}
		if admitted != want.admitted {
			t.Errorf("%s: admitted %d, want %d", name, admitted, want.admitted)
		}
	}
}

// A node that is starting does not know the others' share yet, so it must
// admit nothing of its own beside them. What was used up stays so, whoever owns
// it by then. A machine that stands still for long enough cuts nodes off from each
// other, and they say so: that is not what this is about.
func TestStartingNodeAdmitsNothingExtra(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	running := loopbackNodes(t, 2, nil)
	used := keys(20)
	check := func(n *murmurate.Node, key string, cost int64) bool {
		d, err := n.Check(t.Context(), policy.Request{Policy: "default", Key: key, Cost: cost})
		if err != nil {
			t.Fatal(err)
		}
		return d.Allowed && d.Source == limiter.SourceOwner
	}
	for _, key := range used {
		check(running[0], key, 100)
	}
	joining := start(t, murmurate.Options{
		Name: "n3", Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0",
		Join: []string{running[0].GossipAddr().String()}, Policies: running[0].Policies(),
	})
	admitted := make(map[string]int)
	for ready := false; !ready; {
		ready = joining.Readiness().Ready // and one more round then
		for _, key := range used {
			if check(joining, key, 1) {
				admitted[key]++
			}
		}
	}
	for _, key := range used {
		if admitted[key] > 0 {
			t.Errorf("%s was used up, and %d more were admitted", key, admitted[key])
		}
	}
}

// Two nodes on one
// host became one, because peers were told apart by their address.
func TestNodesOnOneHostAreDistinct(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	pair := loopbackNodes(t, 2, nil)
	owners := make(map[string]int)
	for _, key := range keys(50) {
		owner, err := pair[0].OwnerOf("default", key)
		if err != nil {
			t.Fatal(err)
		}
		owners[owner]++
		for i, n := range pair {
			d, err := n.Check(t.Context(), policy.Request{Policy: "default", Key: key})
			if err != nil || d.Remaining != int64(99-i) {
				t.Errorf("%s by %s: %v, %+v", key, n.Name(), err, d)
			}
		}
	}
	if owners["n1"] == 0 || owners["n2"] == 0 || len(owners) != 2 {
		t.Errorf("keys by owner: %v", owners)
	}
}

func TestDuplicateNameIsRefused(t *testing.T) {
	t.Parallel()
	first := start(t, murmurate.Options{Name: "same", Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0"})
	_, err := murmurate.Start(t.Context(), murmurate.Options{
		Name: "same", Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0", Join: []string{first.GossipAddr().String()},
	})
	if !errors.Is(err, cluster.ErrDuplicate) || !strings.Contains(err.Error(), first.PeerAddr().String()) {
		t.Errorf("error %v", err)
	}
	if d, err := first.Check(t.Context(), policy.Request{Policy: "default", Key: "k"}); err != nil || !d.Allowed {
		t.Errorf("the first node: %v, %+v", err, d)
	}
}

func TestBatchAnswersInOrder(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		nodes := nodesOf(c)
		rs := make([]policy.Request, 1000)
		for i := range rs {
			rs[i] = policy.Request{Policy: "default", Key: fmt.Sprint("k", i), Cost: int64(i%50 + 1)}
		}
		rs[500].Key = ""
		for i, o := range nodes[0].CheckAll(t.Context(), rs) {
			switch {
			case i == 500:
				if !errors.Is(o.Err, policy.ErrInput) {
					t.Errorf("the bad item: %v", o.Err)
				}
			case o.Err != nil || o.Decision.Remaining != 100-rs[i].Cost:
				t.Errorf("item %d: %v, %+v", i, o.Err, o.Decision)
			}
		}
		if got := nodes[0].CheckAll(t.Context(), nil); len(got) != 0 {
			t.Errorf("an empty batch gave %v", got)
		}
	}, hundredADay)
}
