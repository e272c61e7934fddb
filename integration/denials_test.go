package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const denialPolicies = `
- {name: login, match: {path: /login}, key: [attr:user], limits: [{algorithm: sliding_log, rate: 2/h}]}
- {name: site, match: {path: /login}, key: [attr:user], limits: [{algorithm: token_bucket, rate: 1000/h}]}
- {name: ban, match: {path: /ban}, limits: [{algorithm: sliding_log, rate: 2/s}], cooldown: {for: 1h}}
- {name: quota, match: {path: /quota}, on_unreachable: share, limits: [{algorithm: quota, rate: 100/month}]}
`

// spendThrough makes checks through n until the owner denies one.
func spendThrough(t *testing.T, n *testcluster.Node, r policy.Request) {
	t.Helper()
	id := r.ID
	for i := range 3 {
		if id != "" {
			r.ID = fmt.Sprint(id, i)
		}
		wantValue(t, "admitted by the owner", testkit.Value(n.Check(t.Context(), r)).Allowed, i < 2)
	}
}

// wantFromShare fails the test unless a share decides all of a batch as expected.
func wantFromShare(t *testing.T, n *testcluster.Node, allowed bool, batch ...policy.Request) {
	t.Helper()
	for i, o := range n.CheckAll(t.Context(), batch) {
		if d := o.Decision; d.Allowed != allowed || d.Source != limiter.SourceShare {
			t.Errorf("%+v: allowed %t by %v, %v", batch[i], d.Allowed, d.Source, o.Err)
		}
	}
}

func TestDeniedKeysStayDeniedInAShare(t *testing.T) {
	runPlans(t, 3, denialPolicies, func(t *testing.T, c *planCluster) {
		defer recovery.Require(t, c.Cluster)
		// A client has no replica to start its share from.
		n := c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
		c.Await(time.Minute, "sessions", c.Connected)
		time.Sleep(time.Second)
		spent := []policy.Request{
			browse("mallory", "/login"),
			of("ban", "k"),
			{Policy: "login", Key: "receipt", Receipt: true},
			{Policy: "login", Key: "id", ID: "attempt"},
		}
		for _, r := range spent {
			spendThrough(t, n, r)
		}
		var batch []policy.Request
		for i := range 60 {
			batch = append(batch, of("login", fmt.Sprint(i)))
		}
		for range 3 {
			n.CheckAll(t.Context(), batch)
		}
		spendThrough(t, n, of("login", "reset"))
		testkit.Value(n.Reset(t.Context(), "login", "reset"))
		bounded := keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 1, Flags: keyspace.Bounded, Max: 1, Expiry: opHour.Expiry}
		runOp(t, n, counterKey(n, 0), bounded)
		runOp(t, n, counterKey(n, 0), bounded)

		time.Sleep(5 * time.Second)
		c.Pause("client")

		wantFromShare(t, n, false, append(batch, spent...)...)
		for _, r := range spent {
			if d, err := n.Check(t.Context(), r); d.Allowed || d.Source != limiter.SourceShare || d.RetryAfter <= 0 {
				t.Errorf("%+v: %+v, %v", r, d, err)
			}
		}
		wantFromShare(t, n, true, of("login", "reset"), browse("alice", "/login"))
		if got := runOp(t, n, counterKey(n, 0), bounded); got.Result.Applied || got.Source != limiter.SourceShare {
			t.Errorf("plain counter: %+v", got)
		}
	})
}

// Of five nodes, the two on the smaller side have no copy of many keys, and pool their shares.
func TestDeniedKeysStayDeniedInASplit(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 5, denialPolicies, func(t *testing.T, c *planCluster) {
		defer recovery.Require(t, c.Cluster)
		n := c.Node("n1")
		var logins, paused []policy.Request
		for i := range 40 {
			logins = append(logins, of("login", fmt.Sprint(i)))
			spendThrough(t, n, logins[i])
			paused = append(paused, of("quota", fmt.Sprint(i)))
			testkit.Value(n.Pause(t.Context(), paused[i], time.Hour))
		}
		time.Sleep(3 * time.Second)
		c.Cut([]string{"n1", "n2"}, []string{"n3", "n4", "n5"})
		time.Sleep(5 * time.Second)

		began := time.Now()
		wantFromShare(t, n, false, logins...)
		for _, r := range logins {
			if d, err := n.Check(t.Context(), r); d.Allowed || d.Source != limiter.SourceShare {
				t.Errorf("%s: allowed %t by %v, %v", r.Key, d.Allowed, d.Source, err)
			}
		}
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("the denials took %v of virtual time", took)
		}
		wantFromShare(t, n, false, paused...)
		wantFromShare(t, n, true, of("login", "alice"), of("quota", "alice"))
	})
}
