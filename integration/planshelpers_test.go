package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// Virtual time starts on Saturday, January 1, 2000, at midnight UTC.
const billingPolicies = `
- name: llm
  key: [attr:user]
  limits:
    - {name: requests, algorithm: token_bucket, rate: 500/s}
    - {name: budget, algorithm: quota, rate: 249.50/month, unit: usd, notify_at: [50%, 80%, 100%]}
  prices:
    by: attr:model
    per: 1M
    sets: [{name: small, costs: {input_tokens: 0.15, output_tokens: 0.60}}]
- name: included
  key: [attr:user]
  limits: [{algorithm: quota, rate: 100k/month, soft: true, anchor_from: "attr:day", notify_at: [100%, 200%]}]
- name: credits
  limits: [{algorithm: quota, rate: 5000/lifetime, notify_at: [80%]}]
- name: weekly
  limits: [{algorithm: quota, rate: 100/week, unit: images, anchor: tuesday, starts_at: "09:00", notify_at: [10%]}]
`

// parsePolicies loads a YAML list of policies.
func parsePolicies(t *testing.T, text string) *policy.Set {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "murmurate.yaml")
	testkit.Must(t, os.WriteFile(file, []byte("policies:"+text), 0o600))
	cfg, err := config.Load(config.Source{File: file, Flags: map[string]any{"node.data_dir": dir}})
	testkit.Must(t, err)
	return testkit.Value(cfg.PolicySet())
}

// planCluster is a cluster with disks that records its threshold events.
type planCluster struct {
	*testcluster.Cluster
	t       *testing.T
	options testcluster.Options

	mu     sync.Mutex
	events []policy.ThresholdEvent
}

func runPlans(t *testing.T, size int, policiesText string, test func(t *testing.T, c *planCluster), change ...func(*testcluster.Options)) {
	t.Parallel()
	runPlansSerially(t, size, policiesText, test, change...)
}

// runPlansSerially is runPlans for a test that must not run beside others.
func runPlansSerially(t *testing.T, size int, policiesText string, test func(t *testing.T, c *planCluster), change ...func(*testcluster.Options)) {
	synctest.Test(t, func(t *testing.T) {
		c := &planCluster{t: t}
		c.options = testcluster.Options{Disks: true, Policies: parsePolicies(t, policiesText).Policies(), OnThreshold: func(e policy.ThresholdEvent) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.events = append(c.events, e)
		}}
		for _, f := range change {
			f(&c.options)
		}
		c.Cluster = startSettled(t, size, c.options)
		test(t, c)
	})
}

func (c *planCluster) first() *testcluster.Node { return c.Nodes()[0] }

// stranger returns the owner of a key, and another node.
func (c *planCluster) stranger(policyName, key string) (owner string, other *testcluster.Node) {
	owner = testkit.Value(c.first().OwnerOf(policyName, key))
	nodes := c.Nodes()
	return owner, nodes[slices.IndexFunc(nodes, func(n *testcluster.Node) bool { return n.Name() != owner })]
}

// check fails the test unless the first node decides r as expected.
func (c *planCluster) check(r policy.Request, allowed bool) policy.Decision {
	c.t.Helper()
	d, err := c.first().Check(c.t.Context(), r)
	if err != nil || d.Allowed != allowed {
		c.t.Fatalf("%+v: got %+v, %v; want allowed %t", r, d, err, allowed)
	}
	return d
}

// settle settles d at the last node, and returns the result of its last limit.
func (c *planCluster) settle(d policy.Decision, costs policy.Costs) *policy.LimitResult {
	c.t.Helper()
	d, err := c.Nodes()[len(c.Nodes())-1].SettleCosts(c.t.Context(), d.Receipt, costs)
	testkit.Must(c.t, err)
	return &d.Limits[len(d.Limits)-1]
}

// takeEvents returns the events since the last call.
func (c *planCluster) takeEvents() (events []policy.ThresholdEvent) {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	events = c.events
	c.events = nil
	return events
}

// wantEvents compares the new events, sorted, each as "LIMIT THRESHOLD%: USED".
func (c *planCluster) wantEvents(want string) []policy.ThresholdEvent {
	c.t.Helper()
	var got []string
	events := c.takeEvents()
	for _, e := range events {
		got = append(got, fmt.Sprintf("%s %d%%: %d", e.Limit, e.Threshold, e.Used))
	}
	slices.Sort(got)
	if strings.Join(got, ", ") != want {
		c.t.Fatalf("events %q, want %q", got, want)
	}
	return events
}

// transitions move every counter of a cluster, or take it through the disk.
var transitions = map[string]func(c *planCluster){
	"handoff":  func(c *planCluster) { c.replaceEach(c.Stop) },
	"failover": func(c *planCluster) { c.replaceEach(c.Kill) },
	"restart": func(c *planCluster) {
		nodes := c.Nodes()
		for _, n := range nodes {
			c.Stop(n.Name())
		}
		for _, n := range slices.Backward(nodes) {
			c.Restart(n.Name())
		}
		time.Sleep(5 * time.Second)
	},
	"crash": func(c *planCluster) { crashAll(c.Cluster) },
	"backup": func(c *planCluster) {
		file := backUp(c.t, c.first())
		c.Cluster = startSettled(c.t, 2, c.options)
		restore(c.t, c.first(), file)
		time.Sleep(time.Second)
	},
}

// replaceEach ends one node after the other, and restarts it with an empty disk.
func (c *planCluster) replaceEach(end func(name string)) {
	for _, n := range c.Nodes() {
		end(n.Name())
		time.Sleep(3 * time.Second)
		c.ReplaceDisk(n.Name())
		c.Restart(n.Name())
		time.Sleep(5 * time.Second)
	}
}

// llmCall is a check of the policy llm with a receipt.
func llmCall(user string, input, output int64) policy.Request {
	return policy.Request{
		Policy: "llm", Attributes: policy.Values{Attrs: map[string]string{"user": user, "model": "small"}},
		Costs: &policy.Costs{"input_tokens": input, "output_tokens": output}, Receipt: true,
	}
}

// includedCall is a check of the policy included, for a customer with the given billing day.
func includedCall(day string, cost int64) policy.Request {
	return policy.Request{Policy: "included", Attributes: policy.Values{Attrs: map[string]string{"user": "acme", "day": day}}, Cost: cost}
}

func costing(policyName string, cost int64) policy.Request {
	return policy.Request{Policy: policyName, Key: "acme", Cost: cost}
}

func wantValue[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func minuteOf(at time.Time) string { return at.UTC().Round(time.Minute).Format("Jan 2 15:04") }
