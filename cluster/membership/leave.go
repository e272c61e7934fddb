package membership

import (
	"context"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// Timeouts for the steps of leaving.
const (
	broadcastTimeout   = time.Second
	gossipLeaveTimeout = time.Second
)

// Drain gives this node's partitions to the other owners. Afterward the node is not ready and
// owns nothing, but can still forward calls. Drain returns once the reachable members have
// been notified, or with ctx's error. It is idempotent.
func (m *Membership) Drain(ctx context.Context) error {
	if !m.retire(cluster.StateLeaving) {
		return nil
	}
	m.broadcastState(ctx)
	return ctx.Err()
}

// Leave drains the node, announces its departure and closes the membership. It returns once
// the reachable members have been notified. If ctx ends first, Leave closes the membership
// anyway and returns ctx's error. It is idempotent.
func (m *Membership) Leave(ctx context.Context) error {
	m.leaveOnce.Do(func() {
		_ = m.Drain(ctx) // ctx's error is checked below
		// A node that still has counters on its disk stays in the placement as
		// StateLeaving, so that the others know about them.
		if !m.o.Keeps() && m.retire(cluster.StateLeft) {
			m.broadcastState(ctx)
		}
		m.leaveGossip(ctx)
		m.leaveErr = ctx.Err()
		m.Close()
	})
	return m.leaveErr
}

// retire advances this node to StateLeaving or StateLeft. It reports whether the node had been
// active and its state changed, in which case the others must be notified.
func (m *Membership) retire(to cluster.State) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.progress.ready = false
	if m.progress.failed || m.progress.closed || m.self.State >= to { // a closing session could still pass it on
		return false
	}
	m.self.State = to // this also keeps a joining node from becoming active
	if m.progress.activated.IsZero() {
		cluster.Signal(m.metaChanged)
		return false
	}
	if m.self.Role == cluster.RoleClient {
		return true
	}
	if err := m.applyLocked([]wireEntry{{id: m.self.ID, entry: entry{m.self.Incarnation, to}}}); err != nil {
		m.log.Error("cannot leave the ring", "error", err)
	}
	return true
}

// broadcastState sends this node's state directly to the owners and by gossip to all members.
// It waits for at most broadcastTimeout.
func (m *Membership) broadcastState(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, broadcastTimeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	timeout := time.Until(deadline)
	if timeout <= 0 { // Close would wait for the announcement
		return
	}
	done := make(chan struct{})
	started := m.spawn(func() {
		defer close(done)
		var wg sync.WaitGroup
		wg.Go(func() { m.pushState(ctx) })
		wg.Go(func() { m.announce(timeout) })
		wg.Wait()
	})
	if !started {
		return
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// leaveGossip announces in gossip that this node has left, unless ctx has ended.
func (m *Membership) leaveGossip(ctx context.Context) {
	timeout := gossipLeaveTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline))
	}
	m.closeMu.Lock()
	defer m.closeMu.Unlock()
	if m.closed || timeout <= 0 || ctx.Err() != nil {
		return
	}
	if err := m.gossip.Leave(timeout); err != nil {
		m.log.Debug("announcing the departure timed out", "error", err)
	}
}

// Close ends the membership without notifying the other members, as a crash would, so they
// keep this node in the ring. It is idempotent, and safe after Leave.
func (m *Membership) Close() {
	m.cancel()
	m.closeMu.Lock()
	m.closed = true
	m.closeMu.Unlock()
	if err := m.gossip.Shutdown(); err != nil {
		m.log.Warn("cannot shut gossip down", "error", err)
	}
	m.running.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conflict.endProbe()
	m.sessions.closeAll()
	m.progress.closed = true
	m.buildViewLocked(nil)
}
