package integration

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/policy"
)

// defaultPorts is a cluster.Network for a node that listens on the default ports.
type defaultPorts struct{ *memnet.Host }

func (h defaultPorts) ListenGossip(string) (cluster.GossipTransport, error) {
	return h.Host.ListenGossip(7381)
}

func (h defaultPorts) ListenPeer(context.Context, string) (net.Listener, error) {
	return h.Listen(7382)
}

func (h defaultPorts) DialPeer(ctx context.Context, network, addr string) (net.Conn, error) {
	return h.DialContext(ctx, network, addr)
}

// A node with a state directory gets its counts back after a crash, but brings no old ones to a cluster.
func TestCheckpointsInStateDirectory(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector has been seen to crash in bubbles with many timers")
	}
	t.Parallel()
	state := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		// The bubble must not end while a crashed node's memberlist still waits for a probe.
		t.Cleanup(func() { time.Sleep(5 * time.Minute) })
		network := memnet.New(1)
		policies := testkit.Value(policy.NewSet(withBansAndDailyLimits().Policies...))
		start := func(ip string, join ...string) (n *murmurate.Node, crash func()) {
			host := network.Host(netip.MustParseAddr(ip))
			n = testkit.Value(murmurate.Start(t.Context(), murmurate.Options{
				Name: ip, Gossip: ip + ":7381", Peer: ip + ":7382", Join: join, Insecure: true,
				Network: defaultPorts{host}, Policies: policies, StateDir: state,
			}))
			crash = func() {
				host.Crash()
				(*node.Node)(n).Crash()
			}
			t.Cleanup(crash)
			return n, crash
		}
		wantLeft := func(n *murmurate.Node, want int64) {
			t.Helper()
			if d, err := n.Peek(t.Context(), "daily", "k"); err != nil || d.Remaining != want {
				t.Fatalf("%d are left (error %v), want %d", d.Remaining, err, want)
			}
		}

		first, crash := start("10.0.0.1")
		spendUnits(t, first, "daily", "k", 40)
		time.Sleep(untilCheckpoint)
		crash()
		first, crash = start("10.0.0.1")
		wantLeft(first, 50)

		second, _ := start("10.0.0.2", "10.0.0.1:7381")
		time.Sleep(untilCheckpoint)
		wantLeft(second, 50)
		testkit.Value(second.Reset(t.Context(), "daily", "k"))
		time.Sleep(time.Second)
		crash()
		first, _ = start("10.0.0.1")
		time.Sleep(untilCheckpoint)
		if members := first.Members(); len(members) != 2 {
			t.Fatalf("the nodes have not met: %+v", members)
		}
		wantLeft(first, 90)
		wantLeft(second, 90)
	})
}
