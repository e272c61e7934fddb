package route

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// mesh is a cluster of routers and owners over links with faults, on a
// bubble's virtual time.
type mesh struct {
	t     *testing.T
	nodes map[string]*meshNode
	trip  func() time.Duration // one way
	loses func() bool          // a message
}

// meshNode is a node of a mesh. It counts what its owner has charged for
// others and for itself.
type meshNode struct {
	*fixture
	table   *limiter.Table
	dead    atomic.Bool
	charged atomic.Int64 // takes and confirmations from other nodes
}

var errLost = errors.New("lost")

func newMesh(t *testing.T, ids ...string) *mesh {
	t.Helper()
	m := &mesh{
		t:     t,
		nodes: map[string]*meshNode{},
		trip:  func() time.Duration { return time.Duration(200+rand.IntN(1800)) * time.Microsecond },
		loses: func() bool { return false },
	}
	for _, self := range ids {
		m.nodes[self] = &meshNode{
			fixture: &fixture{t: t, observed: map[cluster.Forwarded]int{}},
			table:   limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions}),
		}
	}
	for self, n := range m.nodes {
		peers := map[string]cluster.Peer{}
		for _, id := range ids {
			if id != self {
				peers[id] = &link{mesh: m, to: id}
			}
		}
		v := clustertest.View(t, peers, ids...)
		v.Self = self
		clock := cluster.NewClock()
		n.view = v
		view := func() *cluster.View { return n.view }
		n.owner = &ringOwner{view: view, table: n.table, clock: clock}
		n.router = New(Options{View: view, Local: n.owner, Locator: n.owner, Clock: clock, Deadline: 50 * time.Millisecond})
	}
	return m
}

// remaining is what the owner of the call's subject has left for it.
func (m *mesh) remaining(call *limiter.Call) int64 {
	m.t.Helper()
	for _, n := range m.nodes {
		if n.view.OwnerID(call.Subject) == n.view.Self {
			look := *call
			look.Op = limiter.Peek
			results := make([]limiter.Result, len(call.Charges))
			if _, err := n.owner.Do(&look, results); err != nil {
				m.t.Fatal(err)
			}
			return results[0].Remaining
		}
	}
	m.t.Fatal("nobody owns the subject")
	return 0
}

// link is a Peer over a mesh.
type link struct {
	clustertest.Peer
	mesh *mesh
	to   string
}

func (l *link) Reachable() bool { return !l.mesh.nodes[l.to].dead.Load() }

// Do sends a copy of the call, which the other node decides unless it is late
// by then, as the transport does.
func (l *link) Do(ctx context.Context, deadline time.Time, call *limiter.Call, results []limiter.Result) error {
	sent := *call
	answer := make([]limiter.Result, len(results))
	done := make(chan error, 1)
	go func() {
		to := l.mesh.nodes[l.to]
		time.Sleep(l.mesh.trip())
		if l.mesh.loses() || to.dead.Load() || !time.Now().Before(deadline) {
			return
		}
		_, err := to.owner.Do(&sent, answer)
		if err == nil && answer[0].Allowed && (sent.Op == limiter.Take || sent.Op == limiter.Confirm) {
			to.charged.Add(1)
		}
		time.Sleep(l.mesh.trip())
		if !l.mesh.loses() {
			done <- err
		}
	}()
	late := time.NewTimer(time.Until(deadline))
	defer late.Stop()
	select {
	case err := <-done:
		if err == nil {
			copy(results, answer)
		}
		return err
	case <-late.C:
		return errLost
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *link) DoEach(ctx context.Context, deadline time.Time, jobs []*limiter.Job) {
	clustertest.DoEach(ctx, deadline, l, jobs)
}
