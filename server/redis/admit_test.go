package redis

import (
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/testcluster"
)

// withoutKeys gives test a connection to a node that owns no keys, so that every command passes its queue.
func withoutKeys(t *testing.T, test func(t *testing.T, n *testcluster.Node, p *peer)) {
	testcluster.Run(t, 1, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Start("front", testcluster.NodeOptions{Role: cluster.RoleClient})
		time.Sleep(10 * time.Second) // for the nodes to connect
		l := newPipes()
		serve(t, n.Node, l, Options{})
		test(t, n, l.dial(t))
	})
}

func TestOverloadRefusesOnlyNewWork(t *testing.T) {
	withoutKeys(t, func(t *testing.T, n *testcluster.Node, p *peer) {
		sha := p.load(`return redis.call("INCR", KEYS[1])`)
		p.expect("incrby n 5; set lock token; zadd z 1 a; set kept 1", ":5; +OK; :1; +OK")

		end := testnode.Overload(t, n.Node)
		refusals := strings.NewReplacer("REFUSED", "-"+string(errOverloaded), "ABORTED", "-"+string(discarded(errOverloaded)))
		for _, step := range [][2]string{
			{"incr n; expire n 600; ping; incrby n 2; incrby n -1", "REFUSED; :1; +PONG; REFUSED; :4"},
			{"mset a 1 b text; evalsha " + sha + " 1 n; zadd z 2 b; zrem z a; del lock a", "REFUSED; REFUSED; REFUSED; :1; :1"},
			{"multi; incr n; del kept; exec", "+OK; +QUEUED; +QUEUED; ABORTED"},
			{"multi; zadd z 3 c; del kept; exec", "+OK; +QUEUED; +QUEUED; ABORTED"},
			{"multi; decr n; exec", "+OK; +QUEUED; *1 :3"},
			{"watch n; unwatch", "REFUSED; +OK"},
		} {
			began := time.Now()
			p.expect(step[0], refusals.Replace(step[1]))
			if took := time.Since(began); took < overload.MaxWait || took >= 2*overload.MaxWait {
				t.Errorf("%s took %v, want one wait in the queue", step[0], took)
			}
		}

		// This pipeline waits for longer than the deadline between nodes, and still reaches the owner.
		time.AfterFunc(time.Second, end)
		p.expect("get n; exists a b lock z; get kept", "$3; :0; $1")
	})
}
