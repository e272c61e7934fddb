package faults

import (
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// Behind the recipes for nginx and Caddy, a throttled cluster is exact too.
func TestBusyBehindGateways(t *testing.T) {
	harness.Busy(t)
	// Each policy applies to the path of its name, and counts by a header.
	config := regexp.MustCompile(`(?m)^  - name: (\w+)$`).
		ReplaceAllString(busyPolicies, "$0\n    match: {path: /$1}\n    key: [header:X-Api-Key]")
	for name, throttled := range map[string]int{"one node": 1, "all nodes": 3} {
		t.Run(name, func(t *testing.T) {
			app := harness.Application(t, new(atomic.Int64), "")
			c := newTrial(t, harness.ClusterOptions{Size: 3, Disks: true, Config: config})
			var addrs []string
			for _, proxy := range harness.Gateways[:2] {
				program := harness.Find(t, proxy.Name)
				for _, n := range c.Nodes {
					addrs = append(addrs, proxy.Start(t, program, app, n.HTTP, harness.Unchanged))
				}
			}
			groups := []*callers{
				c.gatewayCallers("logins", "login", 5, 20, 3),
				c.gatewayCallers("abusers", "api", 100, 1, 250),
				c.gatewayCallers("quota", "quota", 100, 1, 130),
				c.gatewayCallers("conserve", "conserve", 100, 1, 130),
			}
			stop := throttle(t, c.Nodes[:throttled]...)
			defer stop()
			callThrough(t, addrs, groups)
			stop()
			for _, g := range groups {
				t.Log(g)
				g.requireExact(t)
			}
			c.requireCharged(groups...)
		})
	}
}

// apiKeyPrefix is what a counter's key has before the value of X-Api-Key.
const apiKeyPrefix = "header:x-api-key="

// gatewayCallers is callers with the keys that a gateway's requests are counted under.
func (c *trial) gatewayCallers(name, policy string, limit, keysPerOwner, callsPerKey int) *callers {
	g := &callers{name: name, policy: policy, limit: limit, callsPerKey: callsPerKey}
	owned := make(map[string]int)
	for _, key := range c.FreshKeys(200 * keysPerOwner) {
		key = apiKeyPrefix + key
		if owner := c.Nodes[0].StatusOf("?policy=" + policy + "&key=" + key).Owner; owned[owner] < keysPerOwner {
			owned[owner]++
			g.keys = append(g.keys, key)
			if len(g.keys) == keysPerOwner*len(c.Nodes) {
				return g
			}
		}
	}
	c.T.Fatalf("keys by owner: %v, want %d each", owned, keysPerOwner)
	return nil
}

// callThrough spreads each key's requests over random gateways, and evenly over throttledFor.
func callThrough(t *testing.T, addrs []string, groups []*callers) {
	harness.InParallel(len(groups), len(groups), func(group int) {
		g := groups[group]
		calls := len(g.keys) * g.callsPerKey
		harness.Load{Interval: throttledFor / time.Duration(calls), Calls: calls}.Run(func(i int) {
			key := g.keys[i%len(g.keys)]
			rng := rand.New(rand.NewPCG(uint64(calls), uint64(i)))
			a, err := requestWithKey("http://"+addrs[rng.IntN(len(addrs))]+"/"+g.policy, key)
			if err != nil {
				t.Error(err)
			}
			g.record(key, a)
		})
	})
}

func requestWithKey(url, key string) (harness.Answer, error) {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return harness.Answer{}, err
	}
	req.Header.Set("X-Api-Key", strings.TrimPrefix(key, apiKeyPrefix))
	began := time.Now()
	resp, err := harness.Client.Do(req)
	if err != nil {
		return harness.Answer{}, err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return harness.Answer{Status: resp.StatusCode, Allowed: resp.StatusCode == http.StatusOK, Source: "gateway", Elapsed: time.Since(began)}, err
}
