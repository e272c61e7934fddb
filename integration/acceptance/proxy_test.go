package acceptance_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/policy"
)

// proxy stands in front of one host's TCP ports. When it stops, it closes the connections to
// them and refuses new ones, as an ended process does.
type proxy struct {
	stopped context.Context
	ports   map[string]bool // by host:port
	refused atomic.Int64
}

func (p *proxy) refuses(addr string) bool {
	if !p.ports[addr] || p.stopped.Err() == nil {
		return false
	}
	p.refused.Add(1)
	return true
}

// proxiedNetwork is a host's cluster.Network.
type proxiedNetwork struct {
	host  *memnet.Host
	proxy *proxy
}

func (n proxiedNetwork) ListenGossip(addr string) (cluster.GossipTransport, error) {
	t, err := n.host.ListenGossip(netip.MustParseAddrPort(addr).Port())
	return proxiedGossip{t, n.proxy}, err
}

func (n proxiedNetwork) ListenPeer(_ context.Context, addr string) (net.Listener, error) {
	l, err := n.host.Listen(netip.MustParseAddrPort(addr).Port())
	return proxiedListener{l, n.proxy}, err
}

func (n proxiedNetwork) DialPeer(ctx context.Context, network, addr string) (net.Conn, error) {
	if n.proxy.refuses(addr) {
		return nil, syscall.ECONNREFUSED
	}
	return n.host.DialContext(ctx, network, addr)
}

type proxiedGossip struct {
	*memnet.Transport
	proxy *proxy
}

func (g proxiedGossip) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if g.proxy.refuses(addr) {
		return nil, syscall.ECONNREFUSED
	}
	return g.Transport.DialTimeout(addr, timeout)
}

type proxiedListener struct {
	net.Listener
	proxy *proxy
}

func (l proxiedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil && l.proxy.ports[l.Addr().String()] {
		context.AfterFunc(l.proxy.stopped, func() { _ = conn.Close() })
	}
	return conn, err
}

func startBehind(t *testing.T, p *proxy) (started []*murmurate.Node) {
	t.Helper()
	network := memnet.New(1)
	t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // for memberlist's goroutines
	for i := range 3 {
		addr := netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)})
		n := testkit.Value(murmurate.Start(t.Context(), murmurate.Options{
			Name:     fmt.Sprint("n", i+1),
			Gossip:   addr.String() + ":7381",
			Peer:     addr.String() + ":7382",
			Join:     []string{"10.0.0.1:7381"},
			Insecure: true,
			Policies: testkit.Value(policy.NewSet(conserved)),
			Network:  proxiedNetwork{network.Host(addr), p},
		}))
		t.Cleanup(func() { _ = n.Close(t.Context()) }) // the context has ended, so nothing is handed off
		started = append(started, n)
	}
	time.Sleep(5 * time.Second)
	return started
}

func TestAStoppedProxyIsNoExit(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector can crash in synctest bubbles with many timers")
	}
	for name, gossipToo := range map[string]bool{"peer port": false, "all TCP ports": true} {
		t.Run(name, func(t *testing.T) {
			if !gossipToo {
				testkit.FullOnly(t)
			}
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				stopped, stop := context.WithCancel(t.Context())
				p := &proxy{stopped: stopped, ports: map[string]bool{"10.0.0.3:7382": true, "10.0.0.3:7381": gossipToo}}
				all := startBehind(t, p)
				stop()
				time.Sleep(2 * time.Second)
				if p.refused.Load() == 0 {
					t.Fatal("the stopped proxy has refused no connection")
				}

				advice := fmt.Sprint(all[2].Readiness())
				if !strings.Contains(advice, "this node's peer port") || strings.Contains(advice, "evict") {
					t.Errorf("the node behind the proxy reports %s, want advice about its peer port and no eviction", advice)
				}

				// The node behind the proxy spends its escrow, which the others must have kept in reserve.
				admitted := make([]int, 12)
				spendConserved(t, all[0], admitted)
				spendConserved(t, all[2], admitted)
				for key, units := range admitted {
					if units == 0 || units > limit {
						t.Errorf("key %d got %d units, want 1 to %d", key, units, limit)
					}
				}
			})
		})
	}
}

// spendConserved adds to admitted what n admits for each key until it first does not.
func spendConserved(t *testing.T, n *murmurate.Node, admitted []int) {
	t.Helper()
	for key := range admitted {
		for range limit + 1 {
			d, err := n.Allow(t.Context(), conserved.Name, fmt.Sprint(key))
			if err != nil || !d.Allowed {
				break
			}
			admitted[key]++
		}
	}
}
