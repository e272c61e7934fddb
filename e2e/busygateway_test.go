package e2e

import (
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Behind the recipes for nginx and Caddy, a throttled cluster is exact too.
func TestBusyBehindGateways(t *testing.T) {
	busy(t)
	// Each policy applies to the path of its name, and counts by a header.
	config := regexp.MustCompile(`(?m)^  - name: (\w+)$`).
		ReplaceAllString(busyPolicies, "$0\n    match: {path: /$1}\n    key: [header:X-Api-Key]")
	for name, throttled := range map[string]int{"one node": 1, "all nodes": 3} {
		t.Run(name, func(t *testing.T) {
			app := application(t, new(atomic.Int64), "")
			c := newTrial(t, trialOptions{size: 3, disks: true, config: config})
			var addrs []string
			for _, proxy := range gateways[:2] {
				program := find(t, proxy.name)
				for _, n := range c.nodes {
					addrs = append(addrs, proxy.start(t, program, app, n.http, unchanged))
				}
			}
			groups := []*callers{
				c.gatewayCallers("logins", "login", 5, 20, 3),
				c.gatewayCallers("abusers", "api", 100, 1, 250),
				c.gatewayCallers("quota", "quota", 100, 1, 130),
				c.gatewayCallers("conserve", "conserve", 100, 1, 130),
			}
			stop := throttle(t, c.nodes[:throttled]...)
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
	for _, key := range c.freshKeys(200 * keysPerOwner) {
		key = apiKeyPrefix + key
		if owner := c.nodes[0].statusOf("?policy=" + policy + "&key=" + key).Owner; owned[owner] < keysPerOwner {
			owned[owner]++
			g.keys = append(g.keys, key)
			if len(g.keys) == keysPerOwner*len(c.nodes) {
				return g
			}
		}
	}
	c.t.Fatalf("keys by owner: %v, want %d each", owned, keysPerOwner)
	return nil
}

// callThrough spreads each key's requests over random gateways, and evenly over throttledFor.
func callThrough(t *testing.T, addrs []string, groups []*callers) {
	var running sync.WaitGroup
	for _, g := range groups {
		calls := len(g.keys) * g.callsPerKey
		rng := rand.New(rand.NewPCG(uint64(calls), 0))
		for i := range calls {
			key := g.keys[i%len(g.keys)]
			addr := addrs[rng.IntN(len(addrs))]
			running.Go(func() {
				time.Sleep(throttledFor * time.Duration(i) / time.Duration(calls))
				a, err := requestWithKey("http://"+addr+"/"+g.policy, key)
				if err != nil {
					t.Error(err)
				}
				g.record(key, a)
			})
		}
	}
	running.Wait()
}

func requestWithKey(url, key string) (answer, error) {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return answer{}, err
	}
	req.Header.Set("X-Api-Key", strings.TrimPrefix(key, apiKeyPrefix))
	began := time.Now()
	resp, err := client.Do(req)
	if err != nil {
		return answer{}, err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return answer{Status: resp.StatusCode, Allowed: resp.StatusCode == http.StatusOK, Source: "gateway", Elapsed: time.Since(began)}, err
}
