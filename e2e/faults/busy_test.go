package faults

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

const busyPolicies = `policies:
  - name: login
    limits: [{algorithm: sliding_log, rate: 5/min}]
  - name: slots
    limits: [{algorithm: concurrency, count: 3, ttl: 5m}]
  - name: api
    limits: [{algorithm: fixed_window, rate: 100/min, align: first}]
  - name: quota
    limits: [{algorithm: quota, rate: 100/year}]
  - name: conserve
    on_cut: conserve
    limits: [{algorithm: fixed_window, rate: 100/24h, align: first}]
`

// throttledFor is about how long the callers of a throttled cluster keep calling.
const throttledFor = 6 * time.Second

// A cluster whose nodes are all alive is exact, however slow they are.
func TestBusyOneNodeThrottled(t *testing.T)  { throttledIsExact(t, 1) }
func TestBusyAllNodesThrottled(t *testing.T) { throttledIsExact(t, 3) }

func throttledIsExact(t *testing.T, throttled int) {
	c, groups := callThrottled(t, "", throttled)
	for _, g := range groups {
		t.Run(g.name, func(t *testing.T) {
			t.Log(g)
			g.requireExact(t)
		})
	}
	c.requireCharged(groups...)
}

// With a deadline that throttled nodes miss, calls may be refused or decided from a share.
// Afterwards each key is charged what its callers saw admitted.
func TestBusyOneNodeThrottledWithDeadline(t *testing.T)  { throttledIsCorrected(t, 1) }
func TestBusyAllNodesThrottledWithDeadline(t *testing.T) { throttledIsCorrected(t, 3) }

func throttledIsCorrected(t *testing.T, throttled int) {
	c, groups := callThrottled(t, "cluster: {deadline: 50ms}\n", throttled)
	late := 0
	for _, g := range groups {
		t.Log(g)
		late += g.inexact
		for key, v := range g.byKey {
			if (g.policy == "quota" || g.policy == "conserve") && v.Admitted > g.limit {
				t.Errorf("%s: %s was admitted %d times, want at most %d", g.name, key, v.Admitted, g.limit)
			}
		}
	}
	if late == 0 {
		t.Error("no call missed the deadline, so there was nothing to correct")
	}
	c.requireCharged(groups...)
}

// callThrottled starts three nodes and throttles some of them while several groups of
// callers call all three. The throttling has ended when it returns.
func callThrottled(t *testing.T, settings string, throttled int) (*trial, []*callers) {
	harness.Busy(t)
	c := newTrial(t, harness.ClusterOptions{Size: 3, Disks: true, Config: settings + busyPolicies})
	// A full counter hides a wrong charge, so each limit of 100 also has light users.
	groups := []*callers{
		c.callers("logins", "login", 5, 20, 3),
		c.callers("workers", "slots", 3, 1, 100),
		c.callers("abusers", "api", 100, 1, 250),
		c.callers("light users", "api", 100, 1, 40),
		c.callers("quota", "quota", 100, 1, 130),
		c.callers("light quota", "quota", 100, 1, 40),
		c.callers("conserve", "conserve", 100, 1, 130),
		c.callers("light conserve", "conserve", 100, 1, 40),
	}
	stop := throttle(t, c.Nodes[:throttled]...)
	defer stop()
	harness.InParallel(len(groups), len(groups), func(i int) { groups[i].run(c, throttledFor) })
	return c, groups
}

// callers is a group of users of one policy, and the answers that they got.
type callers struct {
	name, policy string
	limit        int
	keys         []string
	callsPerKey  int

	mu      sync.Mutex
	byKey   map[string]acceptance.Tally
	sources map[string]int
	inexact int // answers that were not an owner's decision
	slowest time.Duration
}

// callers returns a group with keysPerOwner new keys on each node.
func (c *trial) callers(name, policy string, limit, keysPerOwner, callsPerKey int) *callers {
	g := &callers{name: name, policy: policy, limit: limit, callsPerKey: callsPerKey}
	for _, owner := range c.Nodes {
		g.keys = append(g.keys, c.keysOwnedBy(owner, policy, keysPerOwner)...)
	}
	return g
}

// keysOwnedBy returns n new keys of a policy that the node owns.
func (c *trial) keysOwnedBy(owner *harness.Node, policy string, n int) (keys []string) {
	c.T.Helper()
	for tries := 0; len(keys) < n; tries++ {
		if tries > 200*n {
			c.T.Fatalf("%s owns %d of %d keys", owner.Name, len(keys), tries)
		}
		key := c.FreshKeys(1)[0]
		if owner.StatusOf("?policy="+policy+"&key="+key).Owner == owner.Name {
			keys = append(keys, key)
		}
	}
	return keys
}

// run spreads each key's calls over random nodes and evenly over the given time. The checks
// of a key may overlap. A worker releases its slot before it acquires the next, so it
// makes fewer calls if they are slow.
func (g *callers) run(c *trial, over time.Duration) {
	began := time.Now()
	load := harness.Load{Interval: over / time.Duration(g.callsPerKey), Calls: g.callsPerKey}
	if g.policy == "slots" {
		load.Callers = 1
	}
	harness.InParallel(len(g.keys), len(g.keys), func(k int) {
		key := g.keys[k]
		time.Sleep(load.Interval * time.Duration(k) / time.Duration(len(g.keys)))
		load.Run(func(i int) {
			rng := rand.New(rand.NewPCG(uint64(k), uint64(i)))
			n := c.Nodes[rng.IntN(len(c.Nodes))]
			if g.policy != "slots" {
				g.record(key, c.take(n, g.policy, key, 1))
			} else if time.Since(began) < over {
				g.record(key, c.work(n, key))
			}
		})
	})
}

// work acquires a slot at a node, and releases it there.
func (c *trial) work(n *harness.Node, key string) harness.Answer {
	a, err := harness.Send(n.HTTP, "/v1/acquire", fmt.Sprintf(`{"policy":"slots","key":%q}`, key))
	if err != nil && a.Status != http.StatusServiceUnavailable {
		c.T.Errorf("acquire at %s: %v", n.Name, err)
	}
	if a.Allowed {
		if _, err := harness.Send(n.HTTP, "/v1/release", fmt.Sprintf(`{"lease":%q}`, a.Lease)); err != nil {
			c.T.Errorf("release at %s: %v", n.Name, err)
		}
	}
	return a
}

func (g *callers) record(key string, a harness.Answer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.byKey == nil {
		g.byKey = make(map[string]acceptance.Tally)
		g.sources = make(map[string]int)
	}
	v := g.byKey[key]
	v.Count(answerOf(a))
	g.byKey[key] = v
	g.sources[a.Source]++
	if !a.Exact() {
		g.inexact++
	}
	g.slowest = max(g.slowest, a.Elapsed)
}

func (g *callers) String() string {
	var all acceptance.Tally
	var admitted []int
	for _, v := range g.byKey {
		all.Add(v)
		admitted = append(admitted, v.Admitted)
	}
	return fmt.Sprintf("%s: %d calls, %.0f%% denied, %.0f%% unavailable; %d to %d admitted per key; decided by %v; slowest %v",
		g.name, all.Calls, acceptance.Percent(all.Denied-all.Errors, all.Calls), acceptance.Percent(all.Errors, all.Calls),
		slices.Min(admitted), slices.Max(admitted), g.sources, g.slowest.Round(time.Millisecond))
}

// requireExact requires that no call failed, and that each key was admitted up to its limit.
func (g *callers) requireExact(t *testing.T) {
	t.Helper()
	var wrong []string
	for _, key := range slices.Sorted(maps.Keys(g.byKey)) {
		v := g.byKey[key]
		want := min(v.Calls, g.limit)
		if g.policy == "slots" {
			want = v.Calls
		}
		if v.Admitted != want || v.Errors > 0 {
			wrong = append(wrong, fmt.Sprintf("%s: %d admitted and %d unavailable, want %d and 0", key, v.Admitted, v.Errors, want))
		}
	}
	if len(wrong) > 0 {
		t.Errorf("%s: %d of %d keys are wrong:\n%s", g.name, len(wrong), len(g.byKey), firstLines(wrong))
	}
}

// requireCharged requires that the owners come to count what the callers saw admitted, and
// no slot, and that this is still so a second later.
func (c *trial) requireCharged(groups ...*callers) {
	c.T.Helper()
	wrong := c.mischarged(groups)
	for end := time.Now().Add(healsWithin); len(wrong) > 0 && time.Now().Before(end); wrong = c.mischarged(groups) {
		time.Sleep(200 * time.Millisecond)
	}
	if len(wrong) == 0 {
		time.Sleep(time.Second)
		wrong = c.mischarged(groups)
	}
	for _, name := range slices.Sorted(maps.Keys(wrong)) {
		c.T.Errorf("%s: %d keys have a wrong count:\n%s", name, len(wrong[name]), firstLines(wrong[name]))
	}
}

// mischarged describes the keys whose count is wrong, by the name of their group.
func (c *trial) mischarged(groups []*callers) map[string][]string {
	wrong := make(map[string][]string)
	for _, g := range groups {
		for _, key := range slices.Sorted(maps.Keys(g.byKey)) {
			admitted := g.byKey[key].Admitted
			want := min(admitted, g.limit)
			if g.policy == "slots" {
				want = 0
			}
			if got := chargedTo(c.Nodes[0], g.policy, key); got != want {
				wrong[g.name] = append(wrong[g.name], fmt.Sprintf("%s: %d admitted, %d charged, want %d", key, admitted, got, want))
			}
		}
	}
	return wrong
}

// chargedTo returns what a key's owner counts for it, up to the limit. It is -1 if the owner
// did not answer.
func chargedTo(n *harness.Node, policy, key string) int {
	n.T.Helper()
	var d struct{ Limits []struct{ Used *int } }
	if json.Unmarshal(n.Get("/v1/keys/"+policy+"/"+key), &d) != nil || len(d.Limits) == 0 || d.Limits[0].Used == nil {
		return -1
	}
	return *d.Limits[0].Used
}

func firstLines(lines []string) string { return strings.Join(lines[:min(len(lines), 6)], "\n") }
