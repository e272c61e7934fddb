package faults

import (
	"crypto/rand"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

// Checks wait for the takeover of a killed owner. It has no disk, so it is evicted at once.
func TestKilledOwner(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	c := newTrial(t, harness.ClusterOptions{Size: 3})
	key := c.keysOwnedBy(c.Nodes[2], "daily", 1)[0]
	c.requireSources(200, "owner")

	c.Kill(c.Nodes[2])
	c.requireSources(1000, "owner")
	c.Agree()
	for _, n := range c.Nodes {
		n.Eventually("log the exit", func() bool { return strings.Contains(n.Output(), "member exited") })
	}
	c.requireExactLimit(key)
}

// A killed owner with a disk stays a member, and its standbys decide for it. When the
// majority is lost too, the last node spends its share.
func TestKilledOwnersWithDisks(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	c := newTrial(t, harness.ClusterOptions{Size: 3, Disks: true})
	keys := c.keysOwnedBy(c.Nodes[2], "daily", 2)

	c.Kill(c.Nodes[2])
	// The takeover waits for a lease, which on a busy machine is longer than a check waits.
	c.requireSources(1000, "owner", "standby", "share")
	for _, n := range c.Nodes {
		n.Eventually("ask the standby", func() bool { return c.take(n, "daily", keys[0], 1).Source == "standby" })
		n.Eventually("log the loss", func() bool { return strings.Contains(n.Output(), "member is down") })
		if ready := string(n.Get("/readyz?verbose")); !strings.Contains(ready, "n3") {
			t.Errorf("%s is silent about n3 in readiness: %s", n.Name, ready)
		}
	}
	c.requireExactLimit(keys[1])

	c.Kill(c.Nodes[0]) // n1 holds the tie-break
	last := c.Nodes[0]
	c.requireSources(200, "owner", "standby", "share")
	last.Eventually("show shares in its metrics", func() bool {
		a := c.take(last, "daily", c.FreshKeys(1)[0], 1)
		return a.Source == "share" && metric(last, `source="share"`)
	})
	last.Eventually("log the lost majority", func() bool { return strings.Contains(last.Output(), "lost contact with a majority") })

	c.Launch("n1")
	c.requireServes("daily")
}

// requireSources checks new keys through all nodes, and requires that one of the sources admits each.
func (c *trial) requireSources(checks int, sources ...string) {
	keys := c.FreshKeys(checks)
	harness.InParallel(checks, 8, func(i int) {
		a := c.take(c.Nodes[i%len(c.Nodes)], "daily", keys[i], 1)
		if !a.Allowed || !slices.Contains(sources, a.Source) {
			c.T.Errorf("%s: status %d from %q after %v, want it admitted by one of %q", keys[i], a.Status, a.Source, a.Elapsed, sources)
		}
	})
}

// requireExactLimit requires that all nodes together admit exactly the limit of an unused key.
func (c *trial) requireExactLimit(key string) {
	c.T.Helper()
	v := c.Ask(c.All(), acceptance.Daily, slices.Repeat([]string{key}, 2*acceptance.Limit), 1, 0)
	c.Require(v.Admitted == acceptance.Limit, "%s was admitted %d times, want %d", key, v.Admitted, acceptance.Limit)
}

// metric reports whether a series whose line contains part is above zero.
func metric(n *harness.Node, part string) bool {
	for line := range strings.Lines(string(n.Get("/metrics"))) {
		if strings.Contains(line, part) && !strings.HasSuffix(strings.TrimSpace(line), " 0") {
			return true
		}
	}
	return false
}

// TestNodeBeforeItsPeers: it serves alone, says so, and joins by itself.
func TestNodeBeforeItsPeers(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	later := testkit.FreeAddr(t)
	early := harness.Start(t, harness.Setup{Name: "early", Args: []string{"--join", later}})
	early.Await(early.Ready, "serve alone")
	if ready := string(early.Get("/readyz")); !strings.Contains(ready, "alone") {
		t.Errorf("readiness does not say alone: %s", ready)
	}
	if a := early.Check(`{"policy":"default","key":"k"}`); !a.Allowed || a.Source != "owner" {
		t.Errorf("the lone node answered %+v", a)
	}
	peer := harness.Start(t, harness.Setup{Name: "late", Args: []string{"--gossip", later}})
	peer.Eventually("be joined", func() bool { return peer.Active() == 2 })
	early.Eventually("join", func() bool {
		return early.Active() == 2 && !strings.Contains(string(early.Get("/readyz")), "alone")
	})
}

// TestStrangersStayOut: a node with another secret, label or identity key
// never becomes a member, and says so.
func TestStrangersStayOut(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	env := func(secret, label, key string) []string {
		return []string{
			"MURMURATE_CLUSTER_SECRET=" + secret, "MURMURATE_CLUSTER_LABEL=" + label,
			"MURMURATE_CLUSTER_IDENTITY_KEY=" + key,
		}
	}
	const secret, label, key = "a secret of this test's cluster", "blue", "an identity key of the cluster"
	home := harness.Start(t, harness.Setup{Name: "home", Env: env(secret, label, key)})
	home.AwaitReady()
	for name, strange := range map[string][]string{
		"secret":   env("a secret of some other cluster!", label, key),
		"label":    env(secret, "green", key),
		"identity": env(secret, label, "another identity key than theirs"),
		"none":     {"MURMURATE_CLUSTER_LABEL=" + label},
	} {
		t.Run(name, func(t *testing.T) {
			stranger := harness.Start(t, harness.Setup{Name: "stranger-" + name, Env: strange, Args: []string{"--join", home.Gossip}})
			stranger.Eventually("be alone", func() bool { return strings.Contains(string(stranger.Get("/readyz?verbose")), "alone") })
			if name == "label" { // a node with another label hangs up, as a proxy without a backend does
				stranger.Await(stranger.Ready, "serve alone")
			} else if ready := string(stranger.Get("/readyz")); !strings.Contains(ready, "not ready") {
				t.Errorf("a node that its seed rejects answers %s", ready)
			}
			if got := len(stranger.Status().Members); got != 1 {
				t.Errorf("the stranger sees %d members", got)
			}
			if got := len(home.Status().Members); got != 1 {
				t.Errorf("home sees %d members", got)
			}
			if !strings.Contains(stranger.Output(), "WARN") {
				t.Errorf("the stranger does not say why it is alone:\n%s", stranger.Output())
			}
		})
	}
	if !strings.Contains(home.Output(), "WARN") {
		t.Errorf("home does not say who was turned away:\n%s", home.Output())
	}
	friend := harness.Start(t, harness.Setup{Name: "friend", Env: env(secret, label, key), Args: []string{"--join", home.Gossip}})
	friend.Eventually("join", func() bool { return friend.Active() == 2 })
	if a := friend.Check(`{"policy":"default","key":"k"}`); a.Source != "owner" {
		t.Errorf("a check over mutual TLS came from %q", a.Source)
	}
}

// TestNoiseOnThePorts: random bytes on the gossip and peer ports change
// nothing.
func TestNoiseOnThePorts(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	nodes := harness.StartCluster(t, harness.ClusterOptions{Size: 2}).Nodes
	noise := make([]byte, 4096)
	for i := range 200 {
		_, _ = rand.Read(noise)
		network := "tcp"
		addr := nodes[0].Peer
		switch i % 3 {
		case 1:
			addr = nodes[0].Gossip
		case 2:
			network = "udp"
			addr = nodes[0].Gossip
		}
		conn, err := net.DialTimeout(network, addr, harness.Patience)
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.SetDeadline(time.Now().Add(harness.Patience))
		_, _ = conn.Write(noise[:1+i*7%1400]) // a refusal is as good as an answer
		_ = conn.Close()
	}
	for i, n := range nodes {
		if n.Active() != 2 {
			t.Errorf("%s sees %d members", n.Name, n.Active())
		}
		a := n.Check(fmt.Sprintf(`{"policy":"default","key":"after-noise-%d"}`, i))
		if !a.Exact() {
			t.Errorf("%s: source %q", n.Name, a.Source)
		}
	}
}
