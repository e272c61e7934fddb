package integration

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
)

// numberedHosts runs nodes on virtual time with what package testcluster does not offer: chosen
// addresses, seeds that do not follow a node that moves, and certificates.
type numberedHosts struct {
	t       *testing.T
	network *memnet.Network
	// options are what each name starts with, but for its addresses.
	options map[string]murmurate.Options
	running map[string]hostedNode
}

// hostedNode is a node and its cluster.Network.
type hostedNode struct {
	*murmurate.Node
	host *memnet.Host
}

func (n hostedNode) ListenGossip(string) (cluster.GossipTransport, error) {
	return n.host.ListenGossip(7381)
}

func (n hostedNode) ListenPeer(context.Context, string) (net.Listener, error) {
	return n.host.Listen(7382)
}

func (n hostedNode) DialPeer(ctx context.Context, network, addr string) (net.Conn, error) {
	return n.host.DialContext(ctx, network, addr)
}

func seedsAtHosts(numbers ...int) (seeds []string) {
	for _, number := range numbers {
		seeds = append(seeds, fmt.Sprintf("10.0.0.%d:7381", number))
	}
	return seeds
}

// withNumberedHosts runs test with n1, n2 and n3 on the hosts 1 to 3, which are also their seeds. They have the
// usage of wantUsageKept. prepare, if not nil, changes the options of each.
func withNumberedHosts(t *testing.T, prepare func(*testing.T, *murmurate.Options), test func(t *testing.T, h *numberedHosts)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // memberlist's last probes run out
		h := &numberedHosts{t: t, network: memnet.New(1), options: make(map[string]murmurate.Options), running: make(map[string]hostedNode)}
		for i, name := range rolloutNames {
			o := murmurate.Options{DataDir: t.TempDir(), Join: seedsAtHosts(1, 2, 3)}
			if prepare != nil {
				prepare(t, &o)
			}
			h.options[name] = o
			h.start(name, i+1)
		}
		h.awaitSettled(rolloutNames...)
		spendBeforeRollout(t, h.running["n1"].Node)
		blockThief(t, h.running["n1"].Node)
		time.Sleep(time.Second) // for the copies
		test(t, h)
	})
}

func (h *numberedHosts) start(name string, number int) *murmurate.Node {
	h.t.Helper()
	addr := netip.AddrFrom4([4]byte{10, 0, 0, byte(number)})
	n := hostedNode{host: h.network.Host(addr)}
	o := h.options[name]
	o.Name = name
	o.Gossip = addr.String() + ":7381"
	o.Peer = addr.String() + ":7382"
	o.Insecure = true
	o.Network = n
	o.Policies = policies(h.t, rolloutPolicies()...)

	var err error
	n.Node, err = murmurate.Start(h.t.Context(), o)
	testkit.Must(h.t, err)
	h.running[name] = n
	h.t.Cleanup(func() {
		n.host.Crash()
		_ = n.Close(h.t.Context()) // which has ended, so there is no handoff
	})
	return n.Node
}

func (h *numberedHosts) stop(name string) {
	h.t.Helper()
	closeNode(h.t, h.running[name].Node)
	h.running[name].host.Crash()
}

// awaitSettled waits until the named nodes are ready, reach each other, and have moved their counters.
func (h *numberedHosts) awaitSettled(names ...string) {
	h.t.Helper()
	deadline := time.Now().Add(rolloutPatience)
	for _, name := range names {
		n := h.running[name].Node
		for failedCondition(n, "settled") != "" || reachedMembers(n) != len(names) {
			if time.Now().After(deadline) {
				h.t.Fatalf("%s has not settled: %+v, %+v", name, n.Readiness(), n.Members())
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
}

func reachedMembers(n *murmurate.Node) (count int) {
	for _, m := range n.Members() {
		if m.Reachable && m.State == cluster.StateActive {
			count++
		}
	}
	return count
}

// wantWhole waits for the named nodes, and checks the usage at each.
func (h *numberedHosts) wantWhole(names ...string) {
	h.t.Helper()
	h.awaitSettled(names...)
	for _, name := range names {
		wantUsageKept(h.t, h.running[name].Node)
	}
}
