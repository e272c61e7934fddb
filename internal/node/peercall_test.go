package node_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/testcluster"
)

func TestCallAll(t *testing.T) {
	testcluster.Run(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		offer := func(n *testcluster.Node) {
			(*node.Node)(n.Node).Calls().Handle("greet", func(_ context.Context, from string, request []byte) ([]byte, error) {
				return []byte(string(request) + " " + from + " from " + n.Name()), nil
			})
		}
		nodes := c.Nodes()
		caller := nodes[0]
		owner := nodes[1]
		c.Start("plain", testcluster.NodeOptions{Role: cluster.RoleClient})
		offer(caller)
		offer(owner)
		offer(c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient}))
		c.Await(10*time.Second, "the client to join", func() bool { return len(caller.Members()) == 4 })

		failing := map[string]error{"plain": peercall.ErrNoService}
		callAll := func() {
			t.Helper()
			began := time.Now()
			replies := (*node.Node)(caller.Node).Calls().CallAll(t.Context(), "greet", []byte("hello"), 200*time.Millisecond)
			if took := time.Since(began); took > 200*time.Millisecond || len(replies) != 4 {
				t.Fatalf("after %v: %v", took, replies)
			}
			for _, r := range replies {
				want := failing[r.Member]
				if !errors.Is(r.Err, want) || (want == nil && string(r.Body) != "hello "+caller.Name()+" from "+r.Member) {
					t.Errorf("%s: %q, %v; want error %v", r.Member, r.Body, r.Err, want)
				}
			}
		}
		callAll()
		c.Kill("client")
		offer(c.Restart("client"))
		time.Sleep(10 * time.Second)
		callAll()
		time.Sleep(31 * time.Second) // the session to the client is closed
		callAll()
		c.PowerOff(owner.Name())
		failing[owner.Name()] = peercall.ErrUnreachable
		callAll()
	})
}
