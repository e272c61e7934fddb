package membership

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/socketerr"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
)

// loopbackOptions are for a real node on 127.0.0.1, at any free port.
func loopbackOptions(id string, join ...string) Options {
	return Options{
		ID: id, GossipAddress: "127.0.0.1:0", PeerAddress: "127.0.0.1:1", Join: join, Label: "loopback", GossipKey: testKeys[0],
		Connect: func(cluster.Member) cluster.Peer { return &clustertest.Peer{} },
	}
}

func TestRealSocketsFormACluster(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	first, err := Start(t.Context(), loopbackOptions("n1"))
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	second, err := Start(t.Context(), loopbackOptions("n2", first.GossipAddress().String()))
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	testkit.Eventually(t, "both own partitions and are ready", func() bool {
		return second.Readiness().Ready && len(second.View().Ring.Members()) == 2 && second.View().Digest == first.View().Digest
	})
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := second.Leave(ctx); err != nil {
		t.Error(err)
	}
	testkit.Eventually(t, "the first owns all again", func() bool { return len(first.View().Ring.Members()) == 1 })
}

func TestGossipPortInUse(t *testing.T) {
	t.Parallel()
	l := testkit.Listen(t)
	o := loopbackOptions("n1")
	o.GossipAddress = l.Addr().String()
	m, err := Start(t.Context(), o)
	if err == nil {
		m.Close()
		t.Fatal("started")
	}
	var op *net.OpError
	if !errors.As(err, &op) || !socketerr.Is(err, socketerr.AddressInUse) {
		t.Errorf("the cause is lost: %v", err)
	}
	for _, want := range []string{l.Addr().String(), "another program", "cluster.gossip", "--gossip"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error %q does not name %s", err, want)
		}
	}
}
