package integration

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/policy"
)

// failingNetwork opens the peer port, and then has the start fail.
type failingNetwork struct {
	cluster.Network
	afterListen func()
	peer        net.Listener
}

func (n *failingNetwork) ListenPeer(ctx context.Context, addr string) (_ net.Listener, err error) {
	n.peer, err = new(net.ListenConfig).Listen(ctx, "tcp", addr)
	n.afterListen()
	return n.peer, err
}

func (*failingNetwork) ListenGossip(string) (cluster.GossipTransport, error) {
	return nil, errors.New("no gossip port")
}

// damage changes text wherever it occurs in the files of dir, in place.
func damage(t *testing.T, dir, text string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "murmurate.wal", "*"))
	for _, name := range files {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.Write(bytes.ReplaceAll(data, []byte(text), []byte(strings.ToUpper(text))))
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAFailedStartClosesThePeerPort(t *testing.T) {
	t.Parallel()
	for want, damaged := range map[string]string{
		"a record of overrides": "default", "a record of placement": "the-node", "no gossip port": "nothing",
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			o := murmurate.Options{Name: "the-node", Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0", DataDir: t.TempDir()}
			first := start(t, o)
			if damaged == "default" {
				if _, err := first.SetOverride("default", "k", policy.Override{Blocked: true}, 0); err != nil {
					t.Fatal(err)
				}
			}
			closeNode(t, first)

			network := &failingNetwork{afterListen: func() { damage(t, o.DataDir, damaged) }}
			o.Network = network
			if _, err := murmurate.Start(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
				t.Fatalf("Start: %v, want an error with %q", err, want)
			}
			if err := network.peer.Close(); !errors.Is(err, net.ErrClosed) {
				t.Error("the peer port is still open")
			}
		})
	}
}
