//go:build full

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// TestDeployPlanUpgrade uses the features that secondRelease lacks while its nodes are replaced.
// Each call must be decided exactly, or be refused with advice and charge nothing.
func TestDeployPlanUpgrade(t *testing.T) {
	deployment(t)
	u := newPlanUpgrade(t, buildCommit(t, secondRelease))

	u.replace("n1", program)
	u.named("n1").putIn("lifetime", "topped-up", `{"limits":[{"rate":"500/lifetime"}]}`)
	for range 3 { // which starts bans, crosses thresholds, and leaves receipts open
		u.useAll("with one new node")
	}

	// The old nodes take all partitions, store them, and pass them to each other.
	u.end(u.named("n1"))
	u.replace("n2", u.old)
	u.checkReceiptsRefused(u.named("n2"))
	u.binary = program
	u.begin("n1")
	u.agree()
	u.useAll("after the old nodes had every partition")

	u.replace("n2", program)
	u.useAll("with two new nodes")
	for _, kind := range planKinds {
		// An old owner can count a label, and a month that starts on any day.
		if u.decided[kind] == 0 || (u.refused[kind] == 0) != (kind == "billing") {
			t.Errorf("%s: %d calls were decided and %d refused", kind, u.decided[kind], u.refused[kind])
		}
	}

	u.replace("n3", program)
	u.complete = true
	u.useAll("after the upgrade")
	for _, n := range u.nodes {
		n.eventually("know the top-up", func() bool { return n.check(`{"policy":"lifetime","key":"topped-up","peek":true}`).Remaining == 500 })
	}
	for _, c := range u.counters {
		if c.kind == "notify" && c.crossings != 1 {
			t.Errorf("the threshold of %s was reported %d times", c.key, c.crossings)
		}
	}
}

const (
	// The upgrade adds a feature to each of these policies, which keep their counters.
	oldPlanPolicies = `policies:
  - {name: soft, limits: [{algorithm: quota, rate: 2/year}]}
  - {name: notify, limits: [{algorithm: quota, rate: 100/year}]}
`
	// The arguments are a weekday and an hour.
	newPlanPolicies = `policies:
  - {name: soft, match: {path: /api}, limits: [{algorithm: quota, rate: 2/year, soft: true}]}
  - {name: notify, match: {path: /api}, limits: [{algorithm: quota, rate: 100/year, notify_at: [3%%]}]}
  - name: money
    match: {path: /api}
    on_unreachable: share
    limits: [{algorithm: quota, rate: 249.50/year, unit: usd}]
    prices: {by: "attr:model", per: 1M, sets: [{name: small, costs: {input_tokens: 0.15}}]}
  - {name: lifetime, match: {path: /api}, limits: [{algorithm: quota, rate: 100/lifetime}]}
  - {name: weekday, match: {path: /api}, limits: [{algorithm: quota, rate: 100/week, anchor: %s}]}
  - {name: hour, match: {path: /api}, limits: [{algorithm: quota, rate: 100/day, starts_at: "%02d:30"}]}
  - {name: billing, match: {path: /api}, limits: [{algorithm: quota, rate: 100/month, unit: images, anchor_from: "attr:day"}]}
  - {name: ban, match: {path: /.env}, cooldown: {for: [1h, 1d], covers: {path: /**}}, limits: [{algorithm: sliding_log, rate: 1/30min}]}
  - {name: pause, match: {path: /api}, limits: [{algorithm: token_bucket, rate: 100/s}]}
`
)

// farFromNow is when the periods start, so that none ends during the test.
var farFromNow = time.Now().UTC().Add(84 * time.Hour)

// planKinds are the names of newPlanPolicies.
var planKinds = []string{"soft", "notify", "money", "lifetime", "weekday", "hour", "billing", "ban", "pause"}

// planUpgrade is a cluster of three whose new nodes have policies that the old ones cannot load.
type planUpgrade struct {
	*fleet
	old      string // the binary of secondRelease
	binary   string // of the nodes that start from now on
	complete bool   // no old node is left, so no call may be refused

	counters         []*planCounter
	decided, refused map[string]int // calls, by kind
}

// planCounter is what the callers of one key have been told.
type planCounter struct {
	kind, key string
	calls     int64 // that an owner decided
	crossings int
	receipt   string // of a check that the next call settles
}

// planReply is the answer to a check, a settlement or a pause.
type planReply struct {
	answer
	Limits []struct {
		Limit, Remaining, Excess int64
		Crossed                  []int
	}
	body string
}

func newPlanUpgrade(t *testing.T, old string) *planUpgrade {
	u := &planUpgrade{old: old, binary: old, decided: map[string]int{}, refused: map[string]int{}}
	weekday := farFromNow.Weekday()
	if weekday == time.Monday { // the default, which the old release has
		weekday++
	}
	configs := map[string]setup{
		old:     {args: configured(t, oldPlanPolicies).args, env: []string{oldDeadline}},
		program: configured(t, fmt.Sprintf(newPlanPolicies, weekday, farFromNow.Hour())),
	}
	dirs := map[string]string{"n1": t.TempDir(), "n2": t.TempDir(), "n3": t.TempDir()}
	u.fleet = newFleet(t, len(dirs), func(name string) setup {
		s := configs[u.binary]
		s.program = u.binary
		s.args = append(slices.Clone(s.args), "--data-dir", dirs[name])
		return s
	})
	for _, kind := range planKinds {
		for _, key := range numbered(40) {
			c := &planCounter{kind: kind, key: key}
			u.counters = append(u.counters, c)
			if kind == "soft" || kind == "notify" {
				if err := c.record(c.call(u.nodes[0])); err != nil {
					t.Fatalf("before the upgrade, %s of %s: %v", kind, key, err)
				}
			}
		}
	}
	return u
}

func (u *planUpgrade) named(name string) *node {
	return u.nodes[slices.IndexFunc(u.nodes, func(n *node) bool { return n.name == name })]
}

// replace restarts a node with binary, under its name and on its directory.
func (u *planUpgrade) replace(name, binary string) {
	u.end(u.named(name))
	u.binary = binary
	u.begin(name)
	u.agree()
}

// useAll calls every counter through each new node.
func (u *planUpgrade) useAll(when string) {
	for _, n := range u.nodes {
		if n.cmd.Path == u.old {
			continue
		}
		for _, c := range u.counters {
			r := c.call(n)
			if !u.complete && r.Status == http.StatusServiceUnavailable && strings.Contains(r.body, "upgrade") {
				u.refused[c.kind]++
				u.checkCovered(n, c, false)
				continue
			}
			u.decided[c.kind]++
			if err := c.record(r); err != nil {
				u.t.Errorf("%s, %s of %s at %s: %v: %d %s", when, c.kind, c.key, n.name, err, r.Status, r.body)
			}
			u.checkCovered(n, c, !r.Allowed)
		}
	}
	if u.t.Failed() {
		u.t.FailNow()
	}
}

// checkCovered checks that a request which a ban only covers is denied if and only if the key is
// known to be banned.
func (u *planUpgrade) checkCovered(n *node, c *planCounter, banned bool) {
	if c.kind == "ban" && n.check(fmt.Sprintf(`{"key":%q,"attributes":{"path":"/"}}`, c.key)).Allowed == banned {
		u.t.Errorf("%s: a covered request of %s has allowed=%v", n.name, c.key, banned)
	}
}

// checkReceiptsRefused checks that an old node does not settle money as if it were units.
func (u *planUpgrade) checkReceiptsRefused(old *node) {
	for _, c := range u.counters {
		if c.receipt == "" {
			continue
		}
		if r := postPlan(old, "/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":7}`, c.receipt)); r.Status != http.StatusBadRequest {
			u.t.Errorf("an old node answers the receipt of %s with %d %s", c.key, r.Status, r.body)
		}
	}
}

// call uses c's feature once.
func (c *planCounter) call(n *node) planReply {
	path := "/v1/check"
	extra := ""
	switch {
	case c.receipt != "":
		return postPlan(n, "/v1/settle", fmt.Sprintf(`{"receipt":%q,"costs":{"input_tokens":1400}}`, c.receipt))
	case c.kind == "billing":
		extra = fmt.Sprintf(`,"attributes":{"day":"%d"}`, farFromNow.Day())
	case c.kind == "money":
		extra = `,"attributes":{"model":"small"},"costs":{"input_tokens":700},"receipt":true`
	case c.kind == "pause" && c.calls == 0:
		path = "/v1/pause"
		extra = `,"for_ms":3600000`
	case c.kind == "pause": // too short to hide the loss of the first
		path = "/v1/pause"
		extra = `,"for_ms":1000`
	}
	return postPlan(n, path, fmt.Sprintf(`{"policy":%q,"key":%q%s}`, c.kind, c.key, extra))
}

func postPlan(n *node, path, request string) planReply {
	resp, err := client.Post("http://"+n.http+path, "application/json", strings.NewReader(request))
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	r := planReply{body: string(testkit.Value(io.ReadAll(resp.Body)))}
	if err := json.Unmarshal([]byte(r.body), &r); err != nil {
		n.t.Fatalf("%v in %s", err, r.body)
	}
	r.Status = resp.StatusCode
	return r
}

// record counts a call, and returns an error unless r follows from all calls so far.
func (c *planCounter) record(r planReply) error {
	if !r.exact() || len(r.Limits) != 1 {
		return errNoDecision
	}
	c.calls++
	c.receipt = r.Receipt
	if c.kind == "pause" || (c.kind == "ban" && c.calls > 1) {
		if wait := time.Duration(r.RetryAfterMS) * time.Millisecond; r.Allowed || wait < 45*time.Minute || wait > time.Hour {
			return fmt.Errorf("the wait is %v, want the rest of an hour", wait)
		}
		return nil
	}
	l := r.Limits[0]
	want := c.calls
	if c.kind == "money" {
		want *= 105 // millionths, since a check and a settlement each add 700 tokens at 0.15 a million
	}
	c.crossings += len(l.Crossed)
	if used := l.Limit - l.Remaining + l.Excess; !r.Allowed || used != want {
		return fmt.Errorf("%d are used, want an admission with %d", used, want)
	}
	return nil
}
