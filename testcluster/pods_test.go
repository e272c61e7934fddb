package testcluster_test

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
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/policy"
)

// pods runs nodes in ways that a Cluster does not: with equal names, at chosen addresses, at the
// same time, and behind a firewall for the peer port. Their policy is a conserved limit of 100.
type pods struct {
	t        *testing.T
	network  *memnet.Network
	log      testkit.Log
	firewall atomic.Pointer[firewall]
}

// firewall filters new connections to peer ports, by the numbers of the hosts.
type firewall struct {
	blocks  func(from, to int) bool
	rejects bool
}

// pod is a node and its cluster.Network.
type pod struct {
	*murmurate.Node
	pods   *pods
	host   *memnet.Host
	number int
}

func withPods(t *testing.T, test func(t *testing.T, ps *pods)) {
	t.Helper()
	virtual(t)
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // memberlist's last probes run out
		test(t, &pods{t: t, network: memnet.New(1)})
	})
}

// start runs a node on the host with the given number. seeds are numbers of hosts too.
func (ps *pods) start(name string, number int, seeds ...int) *pod {
	ps.t.Helper()
	addr := netip.AddrFrom4([4]byte{10, 0, 0, byte(number)})
	p := &pod{pods: ps, host: ps.network.Host(addr), number: number}
	conserved := limited(100)
	conserved.OnCut = policy.Conserve
	policies, err := policy.NewSet(conserved)
	if err != nil {
		ps.t.Fatal(err)
	}
	o := murmurate.Options{
		Name: name, Gossip: addr.String() + ":7381", Peer: addr.String() + ":7382", Insecure: true,
		Network: p, Policies: policies, Logger: ps.log.Logger().With("node", name),
	}
	for _, seed := range seeds {
		o.Join = append(o.Join, fmt.Sprintf("10.0.0.%d:7381", seed))
	}
	p.Node, err = murmurate.Start(ps.t.Context(), o)
	if err != nil {
		ps.t.Fatal(err)
	}
	ps.t.Cleanup(p.kill)
	return p
}

// startCluster forms a cluster of n1, n2 and so on, on the hosts of those numbers. n1 is the seed.
func (ps *pods) startCluster(size int) []*pod {
	ps.t.Helper()
	all := []*pod{ps.start("n1", 1)}
	for i := 2; i <= size; i++ {
		all = append(all, ps.start(fmt.Sprint("n", i), i, 1))
	}
	ps.awaitSettled(10*time.Second, all...)
	return all
}

func (ps *pods) await(within time.Duration, what string, done func() bool) {
	ps.t.Helper()
	for began := time.Now(); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > within {
			ps.t.Fatalf("not within %v: %s\n%s", within, what, &ps.log)
		}
	}
}

func (ps *pods) awaitSettled(within time.Duration, all ...*pod) {
	ps.t.Helper()
	ps.await(within, "the nodes are ready and settled", func() bool {
		for _, p := range all {
			if !p.Readiness().Ready || p.trouble() != "" {
				return false
			}
		}
		return true
	})
}

// admitted makes 150 calls at each node, and returns how many were admitted.
func (ps *pods) admitted(key string, all ...*pod) int {
	count := 0
	for _, p := range all {
		for range 150 {
			d, _ := p.Check(ps.t.Context(), policy.Request{Policy: "api", Key: key})
			if d.Allowed {
				count++
			}
		}
	}
	return count
}

func (p *pod) kill() {
	p.host.Crash()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = p.Close(ctx)
}

// trouble returns the detail of the readiness condition "settled".
func (p *pod) trouble() string {
	for _, c := range p.Readiness().Conditions {
		if c.Name == "settled" {
			return c.Detail
		}
	}
	return ""
}

// memberNames lists the members that p knows.
func (p *pod) memberNames() string {
	var names []string
	for _, m := range p.Members() {
		names = append(names, m.ID)
	}
	return strings.Join(names, " ")
}

func (p *pod) ListenGossip(string) (cluster.GossipTransport, error) { return p.host.ListenGossip(7381) }

func (p *pod) ListenPeer(context.Context, string) (net.Listener, error) { return p.host.Listen(7382) }

func (p *pod) DialPeer(ctx context.Context, network, addr string) (net.Conn, error) {
	to := int(netip.MustParseAddrPort(addr).Addr().As4()[3])
	f := p.pods.firewall.Load()
	if f == nil || !f.blocks(p.number, to) {
		return p.host.DialContext(ctx, network, addr)
	}
	if f.rejects {
		return nil, syscall.ECONNREFUSED
	}
	<-ctx.Done()
	return nil, ctx.Err()
}
