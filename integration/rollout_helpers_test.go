package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// The usage that the tests of rollouts must keep.
const (
	rolloutCustomers = 90
	rolloutQuota     = 1000
	rolloutUsed      = 500
	rolloutLogins    = 30
	rolloutAttempts  = 5
)

// rolloutPatience is well beyond the time that a node takes to join peers that run.
const rolloutPatience = 15 * time.Second

var rolloutNames = []string{"n1", "n2", "n3"}

func rolloutPolicies() []policy.Policy {
	quota := monthly.Limits[0]
	quota.Count = rolloutQuota
	return []policy.Policy{named("plan", quota), named("login", hourly(rolloutAttempts))}
}

// spendBeforeRollout has the customers use half of their quotas and the users all their logins.
func spendBeforeRollout(t *testing.T, n *murmurate.Node) {
	t.Helper()
	spend := func(policyName string, keys int, cost int64) {
		t.Helper()
		for i := range keys {
			if d, err := n.AllowN(t.Context(), policyName, fmt.Sprint("key-", i), cost); err != nil || !d.Allowed {
				t.Fatalf("%s, key %d: %+v, %v", policyName, i, d, err)
			}
		}
	}
	spend("plan", rolloutCustomers, rolloutUsed)
	spend("login", rolloutLogins, rolloutAttempts)
}

func blockThief(t *testing.T, n *murmurate.Node) {
	t.Helper()
	_, err := n.SetOverride("plan", "thief", policy.Override{Blocked: true}, 0)
	testkit.Must(t, err)
}

// wantUsageKept checks what the callers of n see of spendBeforeRollout and blockThief.
func wantUsageKept(t *testing.T, n *murmurate.Node) {
	t.Helper()
	wantLeft := func(policyName string, keys int, want int64) {
		t.Helper()
		for i := range keys {
			d, err := n.Peek(t.Context(), policyName, fmt.Sprint("key-", i))
			if err != nil || d.Source != limiter.SourceOwner || d.Remaining != want {
				t.Fatalf("%s at %s, key %d: %d left by %v, %v; want %d", policyName, n.Name(), i, d.Remaining, d.Source, err, want)
			}
		}
	}
	wantLeft("plan", rolloutCustomers, rolloutQuota-rolloutUsed)
	wantLeft("login", rolloutLogins, 0)
	if d, err := n.Allow(t.Context(), "plan", "thief"); err != nil || d.Allowed {
		t.Fatalf("the blocked key at %s: %+v, %v", n.Name(), d, err)
	}
}

// rollout is three nodes with disks, whose options a test changes as an operator would.
type rollout struct {
	*testcluster.Cluster
	t *testing.T
	// options are those with which the cluster began. Each node's seeds are the other two.
	options testcluster.NodeOptions
	dirs    map[string]string
	log     testkit.Log
}

// withRollout runs test with a cluster that has the usage of wantUsageKept.
func withRollout(t *testing.T, o testcluster.NodeOptions, test func(t *testing.T, r *rollout)) {
	t.Helper()
	withUnusedRollout(t, o, afterUsage(test))
}

// withRolloutOf is withRollout for a cluster with further options.
func withRolloutOf(t *testing.T, cluster testcluster.Options, test func(t *testing.T, r *rollout)) {
	t.Helper()
	runRollout(t, cluster, testcluster.NodeOptions{}, afterUsage(test))
}

func afterUsage(test func(t *testing.T, r *rollout)) func(t *testing.T, r *rollout) {
	return func(t *testing.T, r *rollout) {
		spendBeforeRollout(t, r.Node("n1").Node)
		blockThief(t, r.Node("n1").Node)
		time.Sleep(time.Second) // for the copies
		test(t, r)
	}
}

func withUnusedRollout(t *testing.T, o testcluster.NodeOptions, test func(t *testing.T, r *rollout)) {
	t.Helper()
	runRollout(t, testcluster.Options{}, o, test)
}

func runRollout(t *testing.T, cluster testcluster.Options, o testcluster.NodeOptions, test func(t *testing.T, r *rollout)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &rollout{t: t, options: o, dirs: make(map[string]string)}
		for _, name := range rolloutNames {
			r.dirs[name] = t.TempDir()
		}
		cluster.Policies = rolloutPolicies()
		cluster.Logger = r.log.Logger()
		r.Cluster = testcluster.New(t, cluster)
		for _, name := range rolloutNames {
			r.start(name, o)
		}
		r.awaitWhole()
		test(t, r)
	})
}

// tryStart starts a node on its directory.
func (r *rollout) tryStart(name string, o testcluster.NodeOptions) (*testcluster.Node, error) {
	o.DataDir = r.dirs[name]
	if o.Join == nil {
		o.Join = rolloutNames
	}
	return r.TryStart(name, o)
}

func (r *rollout) start(name string, o testcluster.NodeOptions) *testcluster.Node {
	r.t.Helper()
	n, err := r.tryStart(name, o)
	testkit.Must(r.t, err)
	return n
}

func (r *rollout) stopAll() {
	r.t.Helper()
	for _, name := range rolloutNames {
		r.Stop(name)
	}
}

// awaitWhole waits until the running nodes are ready, and have moved their counters.
func (r *rollout) awaitWhole() {
	r.t.Helper()
	unsettled := func(n *testcluster.Node) bool { return failedCondition(n.Node, "settled") != "" }
	r.Await(time.Minute, "the cluster to be whole", func() bool {
		return r.Agree() && r.Connected() && !slices.ContainsFunc(r.Nodes(), unsettled)
	})
}

// wantWhole waits for the running nodes, and checks the usage at each.
func (r *rollout) wantWhole() {
	r.t.Helper()
	r.awaitWhole()
	for _, n := range r.Nodes() {
		wantUsageKept(r.t, n.Node)
	}
}

// failedCondition returns the named readiness condition as text if it fails, or else "".
func failedCondition(n *murmurate.Node, name string) string {
	for _, c := range n.Readiness().Conditions {
		if c.Name == name && !c.OK {
			return c.Name + ": " + c.Detail
		}
	}
	return ""
}

// wantNeverReady checks that n is not ready at any time until well after its wait for missing peers has ended.
func wantNeverReady(t *testing.T, n *testcluster.Node) {
	t.Helper()
	for end := time.Now().Add(readinessBound + rolloutPatience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if n.Readiness().Ready || n.Status().Ready {
			t.Fatalf("%s is ready: %+v", n.Name(), n.Readiness())
		}
	}
}

// wantDiagnosis checks that the doctor, asked at n, warns of the named member with all the given words.
func wantDiagnosis(t *testing.T, n *murmurate.Node, member string, words ...string) {
	t.Helper()
	report := n.Doctor(t.Context())
	for _, f := range report.Findings {
		lacks := func(word string) bool { return !strings.Contains(f.Problem+"; "+f.Fix, word) }
		if f.Level == "warning" && slices.Contains(f.Nodes, member) && !slices.ContainsFunc(words, lacks) {
			return
		}
	}
	t.Errorf("no warning about %s has %q: %+v", member, words, report)
}
