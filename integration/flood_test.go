package integration

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// floodedKeys is the MaxKeys of the nodes in these tests.
const floodedKeys = 1000

// floodOptions has the policies "api" and "login", which both match the path /both, and the given ones.
func floodOptions(more ...policy.Policy) testcluster.Options {
	both := policy.Match{Path: "/both"}
	return testcluster.Options{MaxKeys: floodedKeys, Policies: append(more,
		policy.Policy{Name: "api", Match: both, Limits: []limiter.Limit{hourly(100)}},
		policy.Policy{Name: "login", Match: both, Limits: []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: 3, Period: time.Hour}}},
	)}
}

// checkKeys checks count keys with a prefix once each, and returns how many were admitted.
func checkKeys(t *testing.T, n *murmurate.Node, policyName, prefix string, count int) (admitted int) {
	t.Helper()
	for i := range count {
		d, err := n.Allow(t.Context(), policyName, fmt.Sprint(prefix, i))
		if d.Allowed {
			admitted++
		} else if err != nil && !errors.Is(err, limiter.ErrFull) {
			t.Fatal(err)
		}
	}
	return admitted
}

func wantKeysAdmitted(t *testing.T, n *murmurate.Node, policyName, prefix string, count, want int) {
	t.Helper()
	if got := checkKeys(t, n, policyName, prefix, count); got != want {
		t.Errorf("%s admitted %d of %d keys %q, want %d", policyName, got, count, prefix, want)
	}
}

// spendLogins uses up the logins of 20 keys, and returns how many each has had.
func spendLogins(t *testing.T, n *murmurate.Node) int64 {
	t.Helper()
	admitted := 0
	for range 3 {
		admitted += checkKeys(t, n, "login", "spent", 20)
	}
	return int64(admitted / 20)
}

// wantLoginsLimited checks that new users pass, also under two policies, and those of spendLogins do not.
func wantLoginsLimited(t *testing.T, n *murmurate.Node, newUsers string) {
	t.Helper()
	wantKeysAdmitted(t, n, "login", newUsers, 10, 10)
	for i := range 10 {
		d, err := n.Check(t.Context(), policy.Request{Attributes: visitor{path: "/both"}, Key: fmt.Sprint(newUsers, " both", i)})
		if !d.Allowed || len(d.Limits) != 2 {
			t.Errorf("a new key under two policies: %+v, %v", d, err)
		}
	}
	wantKeysAdmitted(t, n, "login", "spent", 20, 0)
}

// floodAPI sends more keys than three nodes hold, and checks that only their policy pays for it.
func floodAPI(t *testing.T, n *murmurate.Node, prefix string) {
	t.Helper()
	before := n.Forgotten()["api"]
	wantKeysAdmitted(t, n, "api", prefix, 5*floodedKeys, 5*floodedKeys)
	if forgotten := n.Forgotten(); forgotten["api"] == before || forgotten["login"] != 0 {
		t.Errorf("forgot %v, want more than %d of api and nothing else", forgotten, before)
	}
	time.Sleep(time.Second)
	if s := n.Status(); max(s.OwnedKeys, s.ReplicaKeys, s.ShareKeys) > floodedKeys*3/2 {
		t.Errorf("a table is not bounded: %+v", s)
	}
}

func TestKeyFloodWithAFailover(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.RunWith(t, 3, floodOptions(), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1").Node
		spendLogins(t, n)
		floodAPI(t, n, "first")
		wantLoginsLimited(t, n, "before")

		c.Kill("n3")
		time.Sleep(10 * time.Second)
		floodAPI(t, n, "second")
		wantLoginsLimited(t, n, "after")

		c.Start("n4", testcluster.NodeOptions{})
		time.Sleep(10 * time.Second)
		floodAPI(t, c.Node("n4").Node, "third")
		wantLoginsLimited(t, n, "joined")
	})
}

func TestTheLogNamesEachFloodedPolicy(t *testing.T) {
	t.Parallel()
	var log testkit.Log
	soft := hourly(100)
	soft.Soft = true // so its counters are never forgotten
	o := floodOptions(policy.Policy{Name: "plan", Limits: []limiter.Limit{soft}})
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	testcluster.RunWith(t, 1, o, func(t *testing.T, c *testcluster.Cluster) {
		for _, name := range []string{"api", "login", "plan"} {
			checkKeys(t, c.Node("n1").Node, name, "invented", 2*floodedKeys)
		}
		time.Sleep(30 * time.Second)
		synctest.Wait() // the report is due at this very moment
		for _, want := range []string{"policy=api forgotten=", "policy=login forgotten="} {
			wantValue(t, want, len(log.Lines(want)), 1)
		}
		refusals := strings.Join(log.Lines("owner is full"), "\n")
		wantValue(t, "a refusal names its policy", strings.Contains(refusals, "policy=plan"), true)
	})
}

func TestKeyFloodOfAShare(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	o := floodOptions()
	o.EvictAfter = time.Hour // so that the minority keeps to its shares
	testcluster.RunWith(t, 3, o, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1").Node
		c.Cut([]string{"n1"}, []string{"n2", "n3"})
		time.Sleep(10 * time.Second)
		logins := spendLogins(t, n)
		floodAPI(t, n, "invented")
		if s := n.Status(); s.ShareKeys < floodedKeys/2 {
			t.Errorf("the flood has missed the share: %+v", s)
		}
		wantLoginsLimited(t, n, "split")

		c.Heal()
		c.Await(time.Minute, "the usage to reach the owners", func() bool { return n.Status().PendingUsage == 0 })
		for i := range 20 {
			wantUsed(t, c.Node("n2"), "login", fmt.Sprint("spent", i), logins)
		}
	})
}

func TestKeyFloodOfAConservedPolicyRefusesOnlyItsNewKeys(t *testing.T) {
	t.Parallel()
	strict := named("strict", hourly(2))
	strict.OnCut = policy.Conserve
	testcluster.RunWith(t, 1, floodOptions(strict), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1").Node
		spendLogins(t, n)
		wantKeysAdmitted(t, n, "strict", "k", 2*floodedKeys, floodedKeys)
		floodAPI(t, n, "invented")
		wantLoginsLimited(t, n, "new")
		wantKeysAdmitted(t, n, "strict", "k", floodedKeys, floodedKeys)
		wantKeysAdmitted(t, n, "strict", "k", floodedKeys, 0)
		if got := tableCondition(n); !strings.Contains(got, "no room for new keys of policy strict;") {
			t.Errorf("the condition reads %q", got)
		}
	})
}

func TestKeyFloodOfAOneLineLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log testkit.Log
		n, m := startObserved(t, murmurate.Options{MaxKeys: floodedKeys, Policies: policies(t), Logger: slog.New(slog.NewTextHandler(&log, nil))})
		ok := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		mux := http.NewServeMux()
		mux.Handle("/signup", n.Limit("3/h", httpapi.WithApplication("shop"))(ok))
		mux.Handle("/login", n.Limit("3/h", httpapi.WithApplication("shop"))(ok))
		wantServed := func(path string, client, requests, want int) {
			t.Helper()
			served := 0
			for range requests {
				r := httptest.NewRequest(http.MethodPost, path, nil)
				r.RemoteAddr = fmt.Sprintf("198.18.%d.%d:1", client/256, client%256)
				w := httptest.NewRecorder()
				mux.ServeHTTP(w, r)
				if w.Code == http.StatusOK {
					served++
				}
			}
			if served != want {
				t.Fatalf("%s served %d requests of client %d, want %d", path, served, client, want)
			}
		}

		const invented = 3 * floodedKeys
		wantServed("/login", 0, 1, 1)
		for client := range invented {
			wantServed("/signup", client, 1, 1)
		}
		wantServed("/login", 0, 10, 2)
		wantServed("/login", invented, 10, 3)
		wantServed("/signup", invented, 10, 3)

		time.Sleep(2 * time.Minute)
		if text := log.String(); strings.Count(text, "the table is full") != 1 || !strings.Contains(text, `max_keys" policy=inline limit=shop-signup.`) {
			t.Errorf("want one line that names the limit, got:\n%s", text)
		}
		forgotten := n.Forgotten()["inline"]
		if forgotten < invented-floodedKeys {
			t.Errorf("forgot only %d counters", forgotten)
		}
		scrape(t, m).want(t, samples{`forgotten_counters_total{policy="inline"}`: float64(forgotten), `forgotten_counters_total{policy="default"}`: 0})
	})
}

func TestKeyFloodOfListeners(t *testing.T) {
	t.Parallel()
	testcluster.RunWith(t, 2, floodOptions(), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1").Node
		engine := (*node.Node)(n).Engine()
		// increment returns how many of the keys have the value want afterwards.
		increment := func(o limiter.Origin, group uint32, keys int, want int64) (matching int) {
			commands := make([]decide.Command, keys)
			for i := range commands {
				commands[i] = decide.Command{Key: engine.Key(decide.NamespaceOf(o.String()), fmt.Sprint(group, i)), Group: group, CounterOp: keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 1}}
			}
			engine.Count(t.Context(), o, new(decide.Pass), commands)
			for _, command := range commands {
				if command.Err == nil && command.Result.Value == want {
					matching++
				}
			}
			return matching
		}

		const smallRule, floodedRule, invented = 1, 2, 5 * floodedKeys
		spendLogins(t, n)
		increment(limiter.OriginEnvoy, smallRule, 50, 1)
		if got := increment(limiter.OriginRedis, 0, invented, 1); got != floodedKeys {
			t.Errorf("Redis has room for %d keys, want half of each table", got)
		}
		if got := increment(limiter.OriginEnvoy, floodedRule, invented, 1); got != invented || n.Forgotten()["envoy"] == 0 {
			t.Errorf("Envoy counted %d of %d new keys, and forgot %v", got, invented, n.Forgotten())
		}
		if got := increment(limiter.OriginEnvoy, smallRule, 50, 2); got != 50 {
			t.Errorf("Envoy's other rule has kept %d of 50 counters", got)
		}
		if got := increment(limiter.OriginRedis, 0, invented, 2); got != floodedKeys {
			t.Errorf("Redis has kept %d of %d keys", got, floodedKeys)
		}
		wantLoginsLimited(t, n, "new")
	})
}
