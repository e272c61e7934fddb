package acceptance_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// Where owner and standby are both out of reach, a released slot can be acquired again.
func TestSlotsAreReusedWithoutReplica(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	slots := policy.Policy{Name: "slots", Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 10, Period: time.Minute}}}
	for name, fault := range map[string]func(c *trial){
		"split":     func(c *trial) { c.Cut([]string{"n4", "n5"}, []string{"n1", "n2", "n3"}) },
		"power_off": func(c *trial) { c.PowerOff("n4"); c.PowerOff("n5") },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 5, testcluster.Options{Policies: []policy.Policy{slots}}, func(c *trial) {
				keys := c.KeysOf(slots, 50, "n4", "n5")
				fault(c)
				time.Sleep(failsOverWithin)
				denied := 0
				for _, key := range keys {
					for range slots.Limits[0].Count + 2 {
						lease, d, _ := c.Node("n1").Acquire(c.t.Context(), policy.Request{Policy: slots.Name, Key: key})
						if !d.Allowed {
							denied++
							break
						}
						_ = lease.Release(c.t.Context()) // a failure shows as a denial
					}
				}
				c.Require(denied == 0, "%d of %d keys were denied with no slot in use, want 0", denied, len(keys))

				// Shares decide a key that has lost both copies, until those nodes return or are evicted.
				if name == "power_off" {
					c.Restart("n4")
					c.Restart("n5")
				}
			})
		})
	}
}

// The standby confirms the ordinary limit of a conserved policy that also has a quota.
func TestConservedLimitBesideQuota(t *testing.T) {
	testkit.FullOnly(t)
	mixed := policy.Policy{Name: "mixed", OnCut: policy.Conserve, Limits: []limiter.Limit{
		{Name: "month", Algorithm: limiter.Quota, Count: 1000, Period: 30 * 24 * time.Hour, Durable: true},
		{Name: "hour", Algorithm: limiter.FixedWindow, Count: 1, Period: time.Hour, Align: limiter.AlignFirst},
	}}
	run(t, 3, testcluster.Options{Policies: []policy.Policy{mixed}, Disks: true}, func(c *trial) {
		keys := c.KeysOf(mixed, 20, "n3")
		if got := c.ask(c.Nodes(), mixed, keys, 1, 0); got.Denied > 0 {
			c.t.Fatalf("spending on a healthy cluster: %+v", got)
		}
		c.Kill("n3") // before the changes are sent in the background
		time.Sleep(healsWithin)
		if err := c.Node("n1").Evict("n3", false); err != nil { // its escrow alone would deny a limit of 1
			c.t.Fatal(err)
		}
		time.Sleep(time.Second)
		c.RequireSpent(mixed, keys)
	})
}

// A quota check takes two round trips, to the owner and to its standby. Both fit the default deadline.
func TestQuotaOverSlowLinks(t *testing.T) {
	testkit.FullOnly(t)
	large := policy.Policy{Name: "large", Limits: []limiter.Limit{
		{Algorithm: limiter.Quota, Count: 1_000_000, Period: 30 * 24 * time.Hour, Durable: true},
	}}
	run(t, 3, testcluster.Options{Policies: []policy.Policy{large}, Disks: true}, func(c *trial) {
		keys := c.Spend(large, 60, 1)
		c.Delay(15*time.Millisecond, 0)
		time.Sleep(2 * time.Second)
		got := c.ask(c.Nodes(), large, keys, 1, 0)
		c.requireDelay(got, 60*time.Millisecond)
		c.Require(got.Denied+got.Errors == 0, "at a round trip of 30 ms: %+v, want all admitted", got)
	})
}

// A conserved key whose owner and standby have both fallen silent counts as used up.
func TestConservedCountIsLost(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 5, testcluster.Options{Policies: []policy.Policy{conserved}}, func(c *trial) {
		keys := c.SpendOn(conserved, c.KeysOf(conserved, 100, "n4", "n5"), limit)
		c.PowerOff("n4")
		c.PowerOff("n5")
		time.Sleep(failsOverWithin)
		c.RequireSpent(conserved, keys)
	})
}
