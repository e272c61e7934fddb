package acceptance_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

var auditSeeds = flag.Uint64("audit-seeds", 1, "how many seeds the TestAudited tests try")

func TestAuditedQuotaOfMillions(t *testing.T) {
	testkit.FullOnly(t)
	auditFaults(t, auditload.Options{Budgets: []auditload.Budget{auditload.Millions}, Keys: 30, AlwaysID: true, NoResets: true})
}

func TestAuditedMoneyUnderShare(t *testing.T) {
	testkit.FullOnly(t)
	auditFaults(t, auditload.Options{Budgets: []auditload.Budget{auditload.SharedDollars}, Keys: 30, AlwaysID: true, NoResets: true})
}

// This test adds checks without an id, resets, denials, short periods and calls with two budgets.
func TestAuditedAllBudgets(t *testing.T) {
	testkit.FullOnly(t)
	auditFaults(t, auditload.Options{Budgets: auditload.AllBudgets, Keys: 6})
}

// auditedFaults each affect a node with a disk for about d, and end with all nodes running and connected.
var auditedFaults = map[string]func(c *auditedTrial, name string, d time.Duration){
	"stall": func(c *auditedTrial, name string, d time.Duration) {
		c.Stall(name, d)
		time.Sleep(d)
	},
	"split": func(c *auditedTrial, name string, d time.Duration) {
		// With the instances, the side that lacks the other disks has most of the nodes.
		others := slices.DeleteFunc(slices.Clone(auditedNames), func(other string) bool { return other == name })
		c.Cut(append([]string{name}, auditedInstances...), others)
		time.Sleep(d)
		c.Heal()
	},
	"crash":        func(c *auditedTrial, name string, d time.Duration) { c.outage(c.Kill, d, name) },
	"power loss":   func(c *auditedTrial, name string, d time.Duration) { c.outage(c.PowerOff, d, name) },
	"restart":      func(c *auditedTrial, name string, d time.Duration) { c.outage(c.Stop, d, name) },
	"crash of all": func(c *auditedTrial, _ string, d time.Duration) { c.outage(c.Kill, d, auditedNames...) },
	"crash of all, after which the instances return first": func(c *auditedTrial, _ string, d time.Duration) {
		c.outage(c.Kill, d, slices.Concat(auditedInstances, auditedNames)...)
	},
}

// instanceFaults are like auditedFaults, but affect all nodes without a disk. No call of a quota may notice them.
var instanceFaults = map[string]func(c *auditedTrial, d time.Duration){
	"stall of the instances": func(c *auditedTrial, d time.Duration) {
		for _, name := range auditedInstances {
			c.Stall(name, d)
		}
		time.Sleep(d)
	},
	"split from the instances": func(c *auditedTrial, d time.Duration) {
		c.Cut(auditedInstances, auditedNames)
		time.Sleep(d)
		c.Heal()
	},
	"crash of the instances":      func(c *auditedTrial, d time.Duration) { c.outage(c.Kill, d, auditedInstances...) },
	"power loss of the instances": func(c *auditedTrial, d time.Duration) { c.outage(c.PowerOff, d, auditedInstances...) },
	"restart of the instances":    func(c *auditedTrial, d time.Duration) { c.outage(c.Stop, d, auditedInstances...) },
}

var (
	// auditedNames have disks and the quotas.
	auditedNames = []string{"n1", "n2", "n3"}
	// auditedInstances have neither, and start in the owner role. As voters, they would be the majority.
	auditedInstances = []string{"app1", "app2", "app3", "app4"}
)

// auditFaults runs every fault under load, and requires exact usage after each.
func auditFaults(t *testing.T, o auditload.Options) {
	t.Parallel()
	policies := auditedPolicies(t)
	for seed := uint64(1); seed <= *auditSeeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			measure(t, 0, testcluster.Options{Seed: seed}, func(c *trial) {
				o.Seed = seed
				audited := &auditedTrial{trial: c, serving: make(map[string]*auditedNode)}
				audited.start(policies)
				audited.play(o)
			})
		})
	}
}

func auditedPolicies(t *testing.T) []policy.Policy {
	dir := t.TempDir()
	file := filepath.Join(dir, "murmurate.yaml")
	testkit.Must(t, os.WriteFile(file, []byte("policies:\n"+auditload.Policies), 0o600))
	cfg, err := config.Load(config.Source{File: file, Flags: map[string]any{"node.data_dir": dir}})
	testkit.Must(t, err)
	return testkit.Value(cfg.PolicySet()).Policies()
}

// auditedTrial is a trial whose nodes with disks serve the HTTP API.
type auditedTrial struct {
	*trial
	mu      sync.Mutex
	serving map[string]*auditedNode
	// failures counts the responses with a status of 500 or more.
	failures atomic.Int64
}

func (c *auditedTrial) start(policies []policy.Policy) {
	for _, name := range auditedNames {
		c.serve(c.Start(name, testcluster.NodeOptions{DataDir: c.t.TempDir(), Policies: policies}))
	}
	for _, name := range auditedInstances {
		c.Start(name, testcluster.NodeOptions{})
	}
	c.awaitClients()
	time.Sleep(2 * time.Second)
}

// awaitClients waits until there is one cluster, in which the instances are clients.
func (c *auditedTrial) awaitClients() {
	isOwner := func(name string) bool {
		return slices.ContainsFunc(c.Node(name).Members(), func(m cluster.MemberStatus) bool {
			return m.ID == name && m.Role == cluster.RoleOwner
		})
	}
	c.Await(time.Minute, "the instances to be clients", func() bool {
		return c.Agree() && c.Connected() && !slices.ContainsFunc(auditedInstances, isOwner)
	})
}

// inject runs the named fault.
func (c *auditedTrial) inject(kind, name string, d time.Duration) {
	if fault := auditedFaults[kind]; fault != nil {
		fault(c, name, d)
		time.Sleep(time.Second)
		return
	}

	before := c.failures.Load()
	instanceFaults[kind](c, d)
	time.Sleep(time.Second)
	failed := c.failures.Load() - before
	c.Require(failed == 0, "%d calls of quotas failed in the %s", failed, kind)
}

func (c *auditedTrial) play(o auditload.Options) {
	// Without latency, no call would be in flight when a fault begins.
	c.Delay(5*time.Millisecond, 5*time.Millisecond)
	o.Skew = 10 * time.Millisecond
	o.TrustErrors = true
	o.Nodes = c.servingNodes
	load := auditload.New(o)
	random := rand.New(rand.NewPCG(o.Seed, 0))
	kinds := slices.Concat(slices.Sorted(maps.Keys(auditedFaults)), slices.Sorted(maps.Keys(instanceFaults)))
	for _, i := range random.Perm(len(kinds)) {
		name := auditedNames[random.IntN(len(auditedNames))]
		d := time.Duration(500+random.IntN(2500)) * time.Millisecond
		stop := load.Start(60)
		c.t.Cleanup(stop)
		time.Sleep(time.Second)
		c.t.Logf("%s: %s, %s, %v", time.Now().UTC().Format(time.StampMilli), kinds[i], name, d)
		c.inject(kinds[i], name, d)
		stop()
		load.SettleOpen()
		report := load.Audit(10 * time.Second)
		c.Require(len(report.Problems) == 0, "%v", report)
		for _, problem := range report.Problems {
			c.t.Error(problem)
		}
		if c.t.Failed() {
			return
		}
		c.awaitClients()
	}
}

// outage ends nodes, and restarts them after d.
func (c *auditedTrial) outage(end func(name string), d time.Duration, names ...string) {
	for _, name := range names {
		c.mu.Lock()
		if n := c.serving[name]; n != nil {
			n.ended.Store(true)
			delete(c.serving, name)
		}
		c.mu.Unlock()
		end(name)
	}
	time.Sleep(d)
	for _, name := range names {
		n := c.Restart(name)
		if slices.Contains(auditedNames, name) {
			c.serve(n)
		}
	}
}

func (c *auditedTrial) serve(n *testcluster.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	api := httpapi.New(httpapi.Options{Node: n.Node, OpenAdmin: true}).Handler()
	c.serving[n.Name()] = &auditedNode{api: api, failures: &c.failures}
}

func (c *auditedTrial) servingNodes() (serving []auditload.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(c.serving)) {
		serving = append(serving, auditload.Node{Name: name, Post: c.serving[name].post})
	}
	return serving
}

type auditedNode struct {
	api      http.Handler
	ended    atomic.Bool
	failures *atomic.Int64
}

func (n *auditedNode) post(path string, body []byte) (int, []byte, error) {
	response := httptest.NewRecorder()
	n.api.ServeHTTP(response, httptest.NewRequest(http.MethodPost, "http://localhost"+path, bytes.NewReader(body)))
	if n.ended.Load() {
		// The goroutines of a killed node still finish their calls, which a process would not.
		return 0, nil, errors.New("the node has ended")
	}
	if response.Code >= http.StatusInternalServerError {
		n.failures.Add(1)
	}
	return response.Code, response.Body.Bytes(), nil
}
