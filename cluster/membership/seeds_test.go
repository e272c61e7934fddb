package membership

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestSeedsAreResolvedEachTime(t *testing.T) {
	t.Parallel()
	answers := map[string][]netip.Addr{"cluster.example": {netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")}}
	s := newSeeds(&Options{
		Join: []string{"cluster.example", "cluster.example:9000", "10.0.0.7", "10.0.0.8:7000", "gone.example", "10.0.0.9:http"},
		Resolve: func(_ context.Context, host string) ([]netip.Addr, error) {
			if ips, ok := answers[host]; ok {
				return ips, nil
			}
			return nil, errors.New("no such host")
		},
	}, netip.MustParseAddrPort("10.0.0.1:7381"))
	found := func() []string {
		var addrs []string
		for _, target := range s.addresses(t.Context(), func(string, string) {}) {
			addrs = append(addrs, target.addr)
		}
		return addrs
	}
	want := []string{"10.0.0.2:7381", "10.0.0.1:9000", "10.0.0.2:9000", "10.0.0.7:7381", "10.0.0.8:7000"}
	if got := found(); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q: all but this node itself", got, want)
	}
	if got := s.errorSummary(); got != `the seed gone.example cannot be resolved: no such host; the seed 10.0.0.9:http has no port number in "10.0.0.9:http"` {
		t.Errorf("trouble %q", got)
	}
	answers["cluster.example"] = []netip.Addr{netip.MustParseAddr("10.0.0.3")}
	want = []string{"10.0.0.3:7381", "10.0.0.3:9000", "10.0.0.7:7381", "10.0.0.8:7000"}
	if got := found(); !slices.Equal(got, want) {
		t.Errorf("later found %q, want %q", got, want)
	}
}

func TestLoopbackNodeDoesNotJoinAnotherHost(t *testing.T) {
	t.Parallel()
	s := newSeeds(&Options{
		Join: []string{"cluster.example"},
		Resolve: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("10.0.0.1")}, nil
		},
	}, netip.MustParseAddrPort("127.0.0.1:7381"))
	if got := s.addresses(t.Context(), func(string, string) {}); len(got) != 0 {
		t.Errorf("found %v", got)
	}
	if got := s.errorSummary(); !strings.Contains(got, "set cluster.advertise") {
		t.Errorf("trouble %q", got)
	}
}

func TestExplainJoin(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"dial tcp 10.0.0.1:7381: i/o timeout":                       "does not answer",
		"dial tcp 10.0.0.1:7381: connect: no route to host":         "does not answer",
		"dial tcp 10.0.0.1:7381: connect: connection refused":       "nothing listens there",
		"read tcp ...: connection reset by peer":                    "another cluster.label",
		"failed to join 10.0.0.1:7381: EOF":                         "another cluster.label",
		"remote error: No installed keys could decrypt the message": "another cluster.secret",
		"something\n\tnew": "cannot be joined: something new",
	} {
		if got := explainJoin(errors.New(text)); !strings.Contains(got, want) {
			t.Errorf("%q is explained as %q, want %q", text, got, want)
		}
	}
}

// The guard against a changed label depends on these explanations too.
func TestExplainJoinWithTheErrorsOfWindows(t *testing.T) {
	t.Parallel()
	for errno, want := range map[syscall.Errno]string{
		10053: closedUnanswered,
		10054: closedUnanswered,
		10060: "does not answer",
		10061: "nothing listens there",
		10065: "does not answer",
	} {
		text := "failed to join 10.0.0.1:7381: " + errno.Error()
		if got := explainJoin(errors.New(text)); !strings.Contains(got, want) {
			t.Errorf("%q is explained as %q, want %q", text, got, want)
		}
	}
}

// balancer leads the streams for one address to its backends in turn.
type balancer struct {
	memberlist.Transport
	addr     string
	backends []string
	dials    atomic.Int64
}

func (b *balancer) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if addr == b.addr {
		addr = b.backends[int(b.dials.Add(1)-1)%len(b.backends)]
	}
	return b.Transport.DialTimeout(addr, timeout)
}

// behindBalancer makes host 100 a load balancer for the given hosts.
func behindBalancer(backends ...int) func(*Options) {
	return func(o *Options) {
		o.Transport = &balancer{Transport: o.Transport, addr: seedsOn(100)[0], backends: seedsOn(backends...)}
	}
}

func TestALoadBalancerHidesNoOlderNode(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		old := c.start("old", 1, nil)
		a := c.start("a", 2, nil)
		b := c.start("b", 3, seedsOn(100), behindBalancer(2, 3, 2, 1))
		c.await(3*time.Second, "b is ready", func() bool { return b.Readiness().Ready })
		if got := b.owners(); got != "a b old" {
			t.Errorf("b is ready with the owners %q", got)
		}
		c.await(time.Second, "all agree", formed("a b old", old, a, b))
	})
}

func TestAnExchangeWithItselfIsNoContact(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n := c.start("n1", 1, seedsOn(100), behindBalancer(1))
		took := c.await(4*time.Second, "the node is ready", func() bool { return n.Readiness().Ready })
		if took < aloneTimeout-joiningTick {
			t.Errorf("the node was ready after %v, as if it had found its cluster", took)
		}
	})
}
