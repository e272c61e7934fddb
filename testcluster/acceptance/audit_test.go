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
	auditFaults(t, auditload.Options{Budgets: auditload.AllBudgets, Keys: 6, ResetKeysSettle: true})
}

// auditedFaults each affect a node for about d, and end with all nodes running and connected.
var auditedFaults = map[string]func(c *auditedTrial, name string, d time.Duration){
	"stall": func(c *auditedTrial, name string, d time.Duration) {
		c.Stall(name, d)
		time.Sleep(d)
	},
	"split": func(c *auditedTrial, name string, d time.Duration) {
		c.Cut([]string{name}, auditedNames)
		time.Sleep(d)
		c.Heal()
	},
	"crash":        func(c *auditedTrial, name string, d time.Duration) { c.outage(c.Kill, d, name) },
	"power loss":   func(c *auditedTrial, name string, d time.Duration) { c.outage(c.PowerOff, d, name) },
	"restart":      func(c *auditedTrial, name string, d time.Duration) { c.outage(c.Stop, d, name) },
	"crash of all": func(c *auditedTrial, _ string, d time.Duration) { c.outage(c.Kill, d, auditedNames...) },
}

var auditedNames = []string{"n1", "n2", "n3"}

// auditFaults runs every fault under load, and requires exact usage after each.
func auditFaults(t *testing.T, o auditload.Options) {
	t.Parallel()
	policies := auditedPolicies(t)
	for seed := uint64(1); seed <= *auditSeeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			measure(t, len(auditedNames), testcluster.Options{Policies: policies, Disks: true, Seed: seed}, func(c *trial) {
				o.Seed = seed
				audited := &auditedTrial{trial: c, serving: make(map[string]*auditedNode)}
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

// auditedTrial is a trial whose nodes serve the HTTP API.
type auditedTrial struct {
	*trial
	mu      sync.Mutex
	serving map[string]*auditedNode
}

func (c *auditedTrial) play(o auditload.Options) {
	for _, n := range c.Nodes() {
		c.serve(n)
	}
	// Without latency, no call would be in flight when a fault begins.
	c.Delay(5*time.Millisecond, 5*time.Millisecond)
	o.Skew = 10 * time.Millisecond
	o.TrustErrors = true
	o.Nodes = c.servingNodes
	load := auditload.New(o)
	random := rand.New(rand.NewPCG(o.Seed, 0))
	kinds := slices.Sorted(maps.Keys(auditedFaults))
	for _, i := range random.Perm(len(kinds)) {
		name := auditedNames[random.IntN(len(auditedNames))]
		d := time.Duration(500+random.IntN(2500)) * time.Millisecond
		stop := load.Start(60)
		c.t.Cleanup(stop)
		time.Sleep(time.Second)
		c.t.Logf("%s: %s, %s, %v", time.Now().UTC().Format(time.StampMilli), kinds[i], name, d)
		auditedFaults[kinds[i]](c, name, d)
		time.Sleep(time.Second)
		stop()
		load.SettleOpen()
		report := load.Audit(10 * time.Second)
		c.require(len(report.Problems) == 0, "%v", report)
		for _, problem := range report.Problems {
			c.t.Error(problem)
		}
		if c.t.Failed() {
			return
		}
	}
}

// outage ends nodes, and restarts them after d.
func (c *auditedTrial) outage(end func(name string), d time.Duration, names ...string) {
	for _, name := range names {
		c.mu.Lock()
		c.serving[name].ended.Store(true)
		delete(c.serving, name)
		c.mu.Unlock()
		end(name)
	}
	time.Sleep(d)
	for _, name := range names {
		c.serve(c.Restart(name))
	}
}

func (c *auditedTrial) serve(n *testcluster.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.serving[n.Name()] = &auditedNode{api: httpapi.New(httpapi.Options{Node: n.Node, OpenAdmin: true}).Handler()}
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
	api   http.Handler
	ended atomic.Bool
}

func (n *auditedNode) post(path string, body []byte) (int, []byte, error) {
	response := httptest.NewRecorder()
	n.api.ServeHTTP(response, httptest.NewRequest(http.MethodPost, "http://localhost"+path, bytes.NewReader(body)))
	if n.ended.Load() {
		// The goroutines of a killed node still finish their calls, which a process would not.
		return 0, nil, errors.New("the node has ended")
	}
	return response.Code, response.Body.Bytes(), nil
}
