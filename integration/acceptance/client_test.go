package acceptance_test

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// client starts a node in the client role.
func (c *trial) client() *testcluster.Node {
	c.t.Helper()
	n := c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
	c.Await(time.Minute, "the client to connect", c.Connected)
	return n
}

// A client knows only the ring, and still finds the counters after a leave and a crash.
func TestClientFollowsLeaveAndCrash(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 4, testcluster.Options{}, func(c *trial) {
		client := nodes{c.client()}
		keys := c.Spend(daily, 100, limit)
		c.Stop("n1")
		got := c.ask(client, daily, keys, 1, 0)
		c.Require(got.Admitted+got.Errors == 0, "spent keys after the leave: %+v, want all denied", got)
		c.PowerOff("n2")
		time.Sleep(2 * time.Second)
		got = c.ask(client, daily, keys, 1, time.Second)
		c.Require(got.Admitted+got.Errors == 0, "spent keys after the crash: %+v, want all denied", got)
	})
}

// A client passes an eviction on to an owner, and returns that owner's answer.
func TestEvictAtClient(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 3, testcluster.Options{Policies: []policy.Policy{conserved}}, func(c *trial) {
		client := c.client()
		c.PowerOff("n3")
		time.Sleep(healsWithin)
		for name, want := range map[string]error{"n2": cluster.ErrMemberAlive, "n9": cluster.ErrNoMember, "n3": nil} {
			err := client.Evict(name, false)
			c.Require(errors.Is(err, want), "evicting %s returned %v, want %v", name, err, want)
		}
		time.Sleep(failsOverWithin)
		got := c.ask(c.Nodes(), conserved, c.FreshKeys(50), limit, 0)
		c.Require(got.Denied+got.Errors == 0, "keys that ask for the whole conserved limit: %+v, want all admitted", got)
	})
}

// requireNamedOwnersDecide checks that every node names the member that decides a key, and returns how many
// of the keys each member has.
func (c *trial) requireNamedOwnersDecide(keys []string) (owned map[string]int) {
	c.t.Helper()
	owned = make(map[string]int)
	for _, key := range keys {
		owned[c.ownerOf(daily, key)]++
		for _, n := range c.Nodes() {
			owner := testkit.Value(n.OwnerOf(daily.Name, key))
			if !testkit.Value(c.Node(owner).IsAuthority(daily.Name, key)) {
				c.t.Fatalf("%s names %s for %s, which does not decide it", n.Name(), owner, key)
			}
		}
	}
	return owned
}

func TestEveryNodeNamesTheOwnerThatDecides(t *testing.T) {
	run(t, 3, testcluster.Options{}, func(c *trial) {
		client := c.client()
		keys := c.KeysOf(daily, 20, "n2")
		c.Slow("n2", 40*time.Millisecond)
		time.Sleep(30 * time.Second)
		owned := c.requireNamedOwnersDecide(keys)
		c.Require(owned["n2"] == 0, "the slow member has %d keys, want none", owned["n2"])
		for _, m := range client.Members() {
			wantsKeys := m.ID == "n1" || m.ID == "n3"
			c.Require((m.Owned > 0) == wantsKeys, "the client says that %s owns %.2f of the keys", m.ID, m.Owned)
		}
		began := time.Now()
		for _, key := range keys {
			testkit.Value(client.Allow(c.t.Context(), daily.Name, key))
		}
		c.Require(time.Since(began) < 40*time.Millisecond, "the client's checks took %v, want none sent to the slow member", time.Since(began))

		c.Slow("n2", 0)
		time.Sleep(25 * time.Second)
		owned = c.requireNamedOwnersDecide(keys)
		c.Require(owned["n2"] == len(keys), "the recovered member has %d keys, want %d", owned["n2"], len(keys))
	})
}
