package integration

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// withCredentials runs test with three nodes and the policies plan0, plan1 and so on,
// each of which has a durable quota and slots for every Authorization header.
func withCredentials(t *testing.T, plans int, deadline time.Duration, test func(t *testing.T, c *testcluster.Cluster)) {
	t.Helper()
	if race.Enabled {
		t.Skip("the race detector can crash in synctest bubbles with many timers")
	}
	o := testcluster.Options{Disks: true, Deadline: deadline}
	slots := limiter.Limit{Name: "slots", Algorithm: limiter.Concurrency, Count: 10, Period: time.Minute}
	for i := range plans {
		quota := monthly.Limits[0]
		quota.Name = "quota"
		o.Policies = append(o.Policies, policy.Policy{
			Name: fmt.Sprint("plan", i), Key: []string{"header:Authorization"}, Limits: []limiter.Limit{quota},
		})
	}
	o.Policies[0].Limits = append(o.Policies[0].Limits, slots)
	testcluster.RunWith(t, 3, o, func(t *testing.T, c *testcluster.Cluster) {
		time.Sleep(2 * time.Second) // for the standbys
		test(t, c)
	})
}

func authorized(credentials string) policy.Request {
	return policy.Request{Attributes: described{"Authorization": credentials}}
}

// The peeks of a batch cost one round trip, and each item finds its own former quota.
func TestFormerKeysOfABatchArePeekedAtOnce(t *testing.T) {
	t.Parallel()
	const items, roundTrip = 128, 4 * time.Millisecond
	for _, plans := range []int{1, 3} {
		withCredentials(t, plans, 0, func(t *testing.T, c *testcluster.Cluster) {
			n := c.Node("n1")
			batch := make([]policy.Request, items)
			for i := range batch {
				batch[i] = authorized(fmt.Sprint("bearer k", i))
				batch[i].Peek = true // so that the check itself is one round trip too
				if _, err := n.AllowN(t.Context(), fmt.Sprint("plan", plans-1), fmt.Sprint("header:authorization=bearer k", i), int64(1+i%9)); err != nil {
					t.Fatal(err)
				}
			}
			c.Delay(roundTrip/2, 0)
			began := time.Now()
			outcomes := n.CheckAll(t.Context(), batch)
			if took := time.Since(began); took > 2*roundTrip {
				t.Errorf("%d policies: the batch took %v, want two round trips of %v", plans, took, roundTrip)
			}
			for i, o := range outcomes {
				if want := int64(9 - i%9); o.Err != nil || o.Decision.Remaining != want {
					t.Fatalf("%d policies: item %d has %d left, %v; want %d", plans, i, o.Decision.Remaining, o.Err, want)
				}
			}
		})
	}
}

// A round trip takes 40 of 50 ms, so a peek and a check do not both fit.
func TestFormerKeysShareTheDeadline(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const deadline = 50 * time.Millisecond
	for _, plans := range []int{1, 3} {
		withCredentials(t, plans, deadline, func(t *testing.T, c *testcluster.Cluster) {
			defer recovery.Require(t, c)
			n := c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
			c.Await(time.Minute, "the client to connect", c.Connected)
			c.Slow("client", 20*time.Millisecond)
			for name, ask := range map[string]func(policy.Request) error{
				"check":   func(r policy.Request) error { _, err := n.Check(t.Context(), r); return err },
				"batch":   func(r policy.Request) error { return n.CheckAll(t.Context(), []policy.Request{r, r})[1].Err },
				"acquire": func(r policy.Request) error { _, err := n.Grant(t.Context(), r); return err },
			} {
				began := time.Now()
				err := ask(authorized("bearer " + name))
				if took := time.Since(began); took > deadline || !errors.Is(err, cluster.ErrUnreachable) {
					t.Errorf("%d policies: the %s returned %v after %v, want ErrUnreachable within %v", plans, name, err, took, deadline)
				}
			}
		})
	}
}
