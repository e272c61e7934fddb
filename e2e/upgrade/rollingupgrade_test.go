//go:build full

package upgrade

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
)

// TestDeployRollingUpgrade replaces the nodes of the last release one at a time under load, and then
// goes back to that release. No call may fail, and after each step every
// counter must have its exact value.
func TestDeployRollingUpgrade(t *testing.T) {
	harness.Deployment(t)
	old := harness.BuildCommit(t, harness.LastRelease)
	r := newRollout(t, old)
	r.roll(harness.Program(t), r.restart)
	r.audited.settleOpen(r.Nodes)
	r.roll(old, r.restart)
	r.audited.settleOpen(r.Nodes)
}

// TestLongRollingUpgradeOntoNewDisks gives each new node another name and an empty directory.
func TestLongRollingUpgradeOntoNewDisks(t *testing.T) {
	harness.Long(t)
	r := newRollout(t, harness.BuildCommit(t, harness.LastRelease))
	r.roll(harness.Program(t), r.surge)
	r.audited.settleOpen(r.Nodes)
}

const (
	rolloutLimit    = 100_000
	rolloutLogLimit = 1000 // also of the slots
	// The money limit is rolloutLimit millionths. A layer raises each key of "layered" to rolloutLimit.
	rolloutPolicies = `policies:
  - {name: bucket, match: {path: /bucket}, limits: [{algorithm: token_bucket, rate: 1/24h, burst: 100000}]}
  - {name: window, match: {path: /window}, limits: [{algorithm: fixed_window, rate: 100000/24h, align: first}]}
  - {name: sliding, match: {path: /sliding}, limits: [{algorithm: sliding_window, rate: 100000/8760h}]}
  - {name: log, match: {path: /log}, limits: [{algorithm: sliding_log, rate: 1000/24h}]}
  - {name: conserve, match: {path: /conserve}, on_cut: conserve, limits: [{algorithm: fixed_window, rate: 100000/24h, align: first}]}
  - {name: quota, match: {path: /quota}, limits: [{algorithm: quota, rate: 100000/year}]}
  - {name: settled, match: {path: /settled}, limits: [{algorithm: fixed_window, rate: 100000/24h, align: first}]}
  - {name: slots, match: {path: /slots}, limits: [{algorithm: concurrency, count: 1000, ttl: 1h}]}
  - {name: reloaded, match: {path: /reloaded}, limits: [{algorithm: fixed_window, rate: 100/24h, align: first}]}
  - {name: layered, match: {path: /layered}, limits: [{algorithm: quota, rate: 1/lifetime}]}
  - name: money
    match: {path: /money}
    limits: [{algorithm: quota, rate: 0.10/year, unit: usd, notify_at: [1%]}]
    prices: {per: 1M, sets: [{name: small, costs: {input_tokens: 0.15, output_tokens: 0.60}}]}
`
)

// rolloutKinds are the policies under load, and three more: "redis" is a plain Redis counter,
// "script" a Redis hash that a script writes, and "inline" a one-line limit.
var rolloutKinds = []string{
	"bucket", "window", "sliding", "log", "conserve", "quota", "settled", "slots", "layered", "money",
	"redis", "script", "inline",
}

// rollout is a cluster of three whose nodes change their binary, and what its callers were told.
type rollout struct {
	*harness.Cluster
	binary   string // of the nodes that start from now on
	counters []*rolloutCounter
	redis    map[*harness.Node]*redis.Client
	audited  *auditedLoad
}

type rolloutCounter struct {
	kind, key string

	mu sync.Mutex
	// used is what the callers know to be charged.
	used int64
	// token is the receipt or lease that the next call settles or releases.
	token string
}

func (c *rolloutCounter) hashKey() string { return "hash:{" + c.key + "}" }

// newRollout starts a cluster of the old binary, and uses every counter.
func newRollout(t *testing.T, old string) *rollout {
	r := &rollout{binary: old, redis: map[*harness.Node]*redis.Client{}}
	r.Cluster = harness.StartCluster(t, harness.ClusterOptions{
		Size: 3, Disks: true,
		Config: rolloutPolicies + auditload.Policies,
		Args:   []string{"--redis", "127.0.0.1:0"},
		Each:   func(s *harness.Setup) { s.Program = r.binary },
	})
	r.Nodes[0].SetOverride("reloaded", "thief", `{"blocked":true}`)
	keys := harness.NumberedKeys(30)
	r.setLayers(keys)
	budgets := []auditload.Budget{auditload.Millions, auditload.Dollars, auditload.SharedDollars, auditload.TwoBudgets}
	r.audited = newAuditedLoad(t, auditload.Options{Budgets: budgets, Keys: 12})
	for _, key := range keys {
		for _, kind := range rolloutKinds {
			r.counters = append(r.counters, &rolloutCounter{kind: kind, key: key})
		}
	}
	r.audited.during("before the upgrade", r.Nodes, r.chargeAll)
	return r
}

// setLayers raises the keys of "layered", and waits until every node knows.
func (r *rollout) setLayers(keys []string) {
	layer := fmt.Sprintf(`{"limits":[{"rate":"%d/lifetime"}],"layer":true,"expires_in":"24h"}`, rolloutLimit)
	for _, key := range keys {
		r.Nodes[0].SetOverride("layered", key, layer)
	}
	for _, n := range r.Nodes {
		for _, key := range keys {
			peek := fmt.Sprintf(`{"policy":"layered","key":%q,"peek":true}`, key)
			n.Eventually("know the layer of "+key, func() bool { return n.Check(peek).Remaining == rolloutLimit })
		}
	}
}

// restart replaces a node as a StatefulSet does: the new one has its name and directory.
func (r *rollout) restart(n *harness.Node) {
	r.Stop(n)
	r.Start(n.Name)
}

// surge replaces a node as a Deployment does: the new one starts first, with an empty directory.
func (r *rollout) surge(n *harness.Node) {
	r.Start("new-" + n.Name)
	r.Stop(n)
}

// roll replaces each node by one of binary, while the other two are under load.
func (r *rollout) roll(binary string, replace func(*harness.Node)) {
	r.binary = binary
	var next atomic.Int64
	for range len(r.Nodes) {
		leaving := r.Nodes[0]
		staying := slices.Clone(r.Nodes[1:])
		stop := harness.SendAtRate(r.T, 300, func(int) error {
			i := int(next.Add(1))
			return r.charge(staying[i%2], r.counters[i/2%len(r.counters)])
		})
		when := fmt.Sprintf("after %s was replaced by %s", leaving.Name, binary)
		r.audited.during(when, staying, func() {
			replace(leaving)
			r.Agree()
			stop()
		})
		r.chargeAll()
		r.checkCounts(when)
	}
}

// chargeAll calls every counter once through each node, so every node calls every other.
func (r *rollout) chargeAll() {
	for _, n := range r.Nodes {
		if r.redis[n] == nil {
			r.redis[n] = harness.NewRedisClient(r.T, &redis.Options{Addr: n.Address("redis"), MaxRetries: -1})
		}
		harness.InParallel(len(r.counters), 8, func(i int) {
			if err := r.charge(n, r.counters[i]); err != nil {
				r.T.Error(err)
			}
		})
	}
	if r.T.Failed() {
		r.T.FailNow()
	}
}

// charge uses a counter through n. It also finishes the receipt or lease of the call before,
// which often came from a node of the other version.
func (r *rollout) charge(n *harness.Node, c *rolloutCounter) (failure error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// post makes a call that changes the counter by units, and returns its token.
	post := func(path, body string, units int64) string {
		token, err := postToOwner(n, path, body)
		if err != nil {
			failure = cmp.Or(failure, fmt.Errorf("%s of %s at %s: %w", c.kind, c.key, n.Name, err))
			return ""
		}
		c.used += units
		return token
	}
	subject := fmt.Sprintf(`"policy":%q,"key":%q`, c.kind, c.key)
	switch c.kind {
	case "redis":
		c.used++
		return r.redis[n].Incr(r.T.Context(), c.key).Err()
	case "script":
		c.used++
		return r.redis[n].Eval(r.T.Context(), "return redis.call('HINCRBY', KEYS[1], 'calls', 1)", []string{c.hashKey()}).Err()
	case "inline":
		c.used++
		_, err := admitInline(n, c.key)
		return err
	case "money":
		// The input costs 105.15 millionths, which are rounded up, and the output 6.
		if c.token != "" {
			post("/v1/settle", fmt.Sprintf(`{"receipt":%q,"costs":{"output_tokens":10}}`, c.token), 6)
		}
		c.token = post("/v1/check", `{`+subject+`,"costs":{"input_tokens":701},"receipt":true}`, 106)
	case "settled":
		if c.token != "" {
			post("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":3}`, c.token), 3-1)
		}
		c.token = post("/v1/check", `{`+subject+`,"receipt":true}`, 1)
	case "slots":
		post("/v1/acquire", `{`+subject+`}`, 1) // held until the test ends
		if c.token != "" {
			lease := fmt.Sprintf(`{"lease":%q}`, c.token)
			post("/v1/renew", lease, 0)
			post("/v1/release", lease, -1)
		}
		c.token = post("/v1/acquire", `{`+subject+`}`, 1)
	default:
		post("/v1/check", `{`+subject+`}`, 1)
	}
	return failure
}

// postToOwner returns the receipt or lease of a call, or an error unless an owner has accepted it.
func postToOwner(n *harness.Node, path, body string) (token string, err error) {
	resp, err := harness.Client.Post("http://"+n.HTTP+path, "application/json", strings.NewReader(body))
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	var reply struct {
		harness.Answer
		Detail   string
		Released bool
	}
	if err := json.NewDecoder(resp.Body).Decode(&reply); err != nil {
		return "", err
	}
	if resp.StatusCode != http.StatusOK || (!reply.Exact() && !reply.Released) {
		return "", fmt.Errorf("%s has status %d and source %q %s", path, resp.StatusCode, reply.Source, reply.Detail)
	}
	return reply.Receipt + reply.Lease, nil
}

// admitInline calls a one-line limit as the packages do, and returns what the key has used.
// The node derives the counter's name from the route.
func admitInline(n *harness.Node, key string) (used int64, err error) {
	const call = `{"rate":"%d/day","name":"POST /login","key":%q,"request":{"method":"POST"}}`
	body := fmt.Sprintf(call, rolloutLogLimit, key)
	resp, err := harness.Client.Post("http://"+n.HTTP+"/v1/admit", "application/json", strings.NewReader(body))
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	var reply struct {
		Decision harness.Answer
		Detail   string
	}
	if err := json.NewDecoder(resp.Body).Decode(&reply); err != nil {
		return 0, err
	}
	if !reply.Decision.Allowed || !reply.Decision.Exact() {
		return 0, fmt.Errorf("the one-line limit of %s at %s answers %+v", key, n.Name, reply)
	}
	return rolloutLogLimit - reply.Decision.Remaining, nil
}

// count returns what a counter's owner has counted.
func (r *rollout) count(n *harness.Node, c *rolloutCounter) (int64, error) {
	if c.kind == "redis" {
		return r.redis[n].Get(r.T.Context(), c.key).Int64()
	}
	if c.kind == "script" {
		return r.redis[n].HGet(r.T.Context(), c.hashKey(), "calls").Int64()
	}
	if c.kind == "inline" {
		c.used++ // the call that reads the count is counted too
		return admitInline(n, c.key)
	}
	var a harness.Answer
	if body := n.Get("/v1/keys/" + c.kind + "/" + c.key); json.Unmarshal(body, &a) != nil || a.Source != "owner" {
		return 0, fmt.Errorf("not the owner's answer: %s", body)
	}
	if c.kind == "log" || c.kind == "slots" {
		return rolloutLogLimit - a.Remaining, nil
	}
	return rolloutLimit - a.Remaining, nil
}

// checkCounts compares every counter with what its callers were told. It waits, because
// borrowed tokens count as used until they are returned.
func (r *rollout) checkCounts(when string) {
	deadline := time.Now().Add(harness.Patience)
	for i, c := range r.counters {
		n := r.Nodes[i/len(rolloutKinds)%len(r.Nodes)]
		for ; ; time.Sleep(20 * time.Millisecond) {
			got, err := r.count(n, c)
			if err == nil && got == c.used {
				break
			}
			if time.Now().After(deadline) {
				r.T.Errorf("%s, %s says that %s of %s is %d (%v), want %d", when, n.Name, c.kind, c.key, got, err, c.used)
				break
			}
		}
	}
	for _, n := range r.Nodes {
		n.Eventually("know the override "+when, func() bool { return n.Denies("reloaded", "thief") })
	}
	if r.T.Failed() {
		r.T.FailNow()
	}
}
