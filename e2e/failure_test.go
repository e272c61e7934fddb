package e2e

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Checks wait for the takeover of a killed owner. It has no disk, so it is evicted at once.
func TestKilledOwner(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	c := newTrial(t, trialOptions{size: 3})
	key := c.keysOwnedBy(c.nodes[2], "daily", 1)[0]
	c.requireSources(200, "owner")

	c.kill(c.nodes[2])
	c.requireSources(1000, "owner")
	c.agree()
	for _, n := range c.nodes {
		n.eventually("log the exit", func() bool { return strings.Contains(n.said(), "member exited") })
	}
	c.requireExactLimit(key)
}

// A killed owner with a disk stays a member, and its standbys decide for it. When the
// majority is lost too, the last node spends its share.
func TestKilledOwnersWithDisks(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	c := newTrial(t, trialOptions{size: 3, disks: true})
	keys := c.keysOwnedBy(c.nodes[2], "daily", 2)

	c.kill(c.nodes[2])
	// The takeover waits for a lease, which on a busy machine is longer than a check waits.
	c.requireSources(1000, "owner", "standby", "share")
	for _, n := range c.nodes {
		n.eventually("ask the standby", func() bool { return c.take(n, "daily", keys[0], 1).Source == "standby" })
		n.eventually("log the loss", func() bool { return strings.Contains(n.said(), "member is down") })
		if ready := string(n.get("/readyz?verbose")); !strings.Contains(ready, "n3") {
			t.Errorf("%s is silent about n3 in readiness: %s", n.name, ready)
		}
	}
	c.requireExactLimit(keys[1])

	c.kill(c.nodes[0]) // n1 holds the tie-break
	last := c.nodes[0]
	c.requireSources(200, "owner", "standby", "share")
	last.eventually("show shares in its metrics", func() bool {
		a := c.take(last, "daily", c.freshKeys(1)[0], 1)
		return a.Source == "share" && metric(last, `source="share"`)
	})
	last.eventually("log the lost majority", func() bool { return strings.Contains(last.said(), "lost contact with a majority") })

	c.launch("n1")
	c.requireServes("daily")
}

// requireSources checks new keys through all nodes, and requires that one of the sources admits each.
func (c *trial) requireSources(checks int, sources ...string) {
	keys := c.freshKeys(checks)
	inParallel(checks, 8, func(i int) {
		a := c.take(c.nodes[i%len(c.nodes)], "daily", keys[i], 1)
		if !a.Allowed || !slices.Contains(sources, a.Source) {
			c.t.Errorf("%s: status %d from %q after %v, want it admitted by one of %q", keys[i], a.Status, a.Source, a.Elapsed, sources)
		}
	})
}

// requireExactLimit requires that all nodes together admit exactly the limit of an unused key.
func (c *trial) requireExactLimit(key string) {
	c.t.Helper()
	v := c.ask(c.nodes, "daily", slices.Repeat([]string{key}, 2*trialLimit), 1, 0)
	c.require(v.admitted == trialLimit, "%s was admitted %d times, want %d", key, v.admitted, trialLimit)
}

// metric reports whether a series whose line contains part is above zero.
func metric(n *node, part string) bool {
	for line := range strings.Lines(string(n.get("/metrics"))) {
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
	early := start(t, setup{name: "early", args: []string{"--join", later}})
	early.await(early.ready, "serve alone")
	if ready := string(early.get("/readyz")); !strings.Contains(ready, "alone") {
		t.Errorf("readiness does not say alone: %s", ready)
	}
	if a := early.check(`{"policy":"default","key":"k"}`); !a.Allowed || a.Source != "owner" {
		t.Errorf("the lone node answered %+v", a)
	}
	peer := start(t, setup{name: "late", args: []string{"--gossip", later}})
	peer.eventually("be joined", func() bool { return peer.active() == 2 })
	early.eventually("join", func() bool {
		return early.active() == 2 && !strings.Contains(string(early.get("/readyz")), "alone")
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
	home := start(t, setup{name: "home", env: env(secret, label, key)})
	home.await(home.ready, "become ready")
	for name, strange := range map[string][]string{
		"secret":   env("a secret of some other cluster!", label, key),
		"label":    env(secret, "green", key),
		"identity": env(secret, label, "another identity key than theirs"),
		"none":     {"MURMURATE_CLUSTER_LABEL=" + label},
	} {
		t.Run(name, func(t *testing.T) {
			stranger := start(t, setup{name: "stranger-" + name, env: strange, args: []string{"--join", home.gossip}})
			stranger.await(stranger.ready, "serve alone")
			ready := string(stranger.get("/readyz?verbose"))
			if !strings.Contains(ready, "alone") {
				t.Errorf("readiness does not say alone: %s", ready)
			}
			if got := len(stranger.status().Members); got != 1 {
				t.Errorf("the stranger sees %d members", got)
			}
			if got := len(home.status().Members); got != 1 {
				t.Errorf("home sees %d members", got)
			}
			if !strings.Contains(stranger.said(), "WARN") {
				t.Errorf("the stranger does not say why it is alone:\n%s", stranger.said())
			}
		})
	}
	if !strings.Contains(home.said(), "WARN") {
		t.Errorf("home does not say who was turned away:\n%s", home.said())
	}
	friend := start(t, setup{name: "friend", env: env(secret, label, key), args: []string{"--join", home.gossip}})
	friend.eventually("join", func() bool { return friend.active() == 2 })
	if a := friend.check(`{"policy":"default","key":"k"}`); a.Source != "owner" {
		t.Errorf("a check over mutual TLS came from %q", a.Source)
	}
}

// TestNoiseOnThePorts: random bytes on the gossip and peer ports change
// nothing.
func TestNoiseOnThePorts(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	nodes := cluster(t, 2, setup{})
	noise := make([]byte, 4096)
	for i := range 200 {
		_, _ = rand.Read(noise)
		network := "tcp"
		addr := nodes[0].peer
		switch i % 3 {
		case 1:
			addr = nodes[0].gossip
		case 2:
			network = "udp"
			addr = nodes[0].gossip
		}
		conn, err := net.DialTimeout(network, addr, patience)
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.SetDeadline(time.Now().Add(patience))
		_, _ = conn.Write(noise[:1+i*7%1400]) // a refusal is as good as an answer
		_ = conn.Close()
	}
	for i, n := range nodes {
		if n.active() != 2 {
			t.Errorf("%s sees %d members", n.name, n.active())
		}
		a := n.check(fmt.Sprintf(`{"policy":"default","key":"after-noise-%d"}`, i))
		if !a.exact() {
			t.Errorf("%s: source %q", n.name, a.Source)
		}
	}
}

// TestTermination: a node that is told to end leaves the ring while all are
// under load. No check fails, neither on the others nor on the leaving one
// for as long as it takes connections.
func TestTermination(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3, setup{})
	leaving := nodes[2]
	var loads sync.WaitGroup
	ended := make(chan struct{})
	var checks atomic.Int64
	ask := func(n *node, i int) error {
		a, err := check(n.http, fmt.Sprintf(`{"policy":"default","key":"%s-%d"}`, n.name, i))
		if err == nil && !a.exact() {
			t.Errorf("%s: source %q while a node was leaving", n.name, a.Source)
		}
		checks.Add(1)
		return err
	}
	for _, n := range nodes[:2] {
		loads.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-ended:
					return
				default:
				}
				if err := ask(n, i); err != nil {
					t.Error(err)
				}
			}
		})
	}
	loads.Go(func() {
		for i := 0; ; i++ {
			err := ask(leaving, i)
			if errors.Is(err, syscall.ECONNREFUSED) {
				return
			}
			if err != nil {
				t.Error(err)
				return
			}
		}
	})
	leaving.eventually("be under load", func() bool { return checks.Load() > 300 })
	leaving.signal(syscall.SIGTERM)
	if code := leaving.end(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	for _, n := range nodes[:2] {
		n.eventually("see it gone", func() bool { return len(n.status().Members) == 2 })
	}
	close(ended)
	loads.Wait()
}
