package membership

import (
	"context"
	"hash/maphash"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/timing/tick"
)

// Timing of a join.
const (
	// joiningTick is the interval between ticks until the node is ready. The view has settled
	// once it is the same for settledTicks ticks in a row.
	joiningTick  = 150 * time.Millisecond
	settledTicks = 3
	// readyTick is the interval between ticks once the node is ready.
	readyTick = time.Second
	// aloneTimeout is how long a node whose seeds are unreachable waits before it starts a
	// cluster of its own, and answers checks.
	aloneTimeout = 3 * time.Second
	// viewTimeout bounds each wait for a settled view: before the node becomes active, and before
	// it is ready. In a rollout the view keeps changing, and lists members that have exited.
	viewTimeout = 750 * time.Millisecond
)

// progress is the state of this node's join. Membership.mu guards it.
type progress struct {
	started time.Time
	// contacted is set once this node has exchanged state with another.
	contacted bool
	// firstContact is when that happened.
	firstContact time.Time
	// admitted is set once this node may decide, because it knows of no other node with its
	// name.
	admitted bool
	// activated is when the node became active, or zero.
	activated time.Time
	// missedPeers is when the node last had evidence of missing peers before it was ready, or zero.
	missedPeers time.Time
	ready       bool
	failed      bool
	closed      bool
	// viewHash is a hash of the ring and the boots at the last tick, and sameTicks the number
	// of consecutive ticks with that hash.
	viewHash  uint64
	sameTicks int
}

// markContacted records that this node has exchanged state with another.
func (m *Membership) markContacted() {
	m.mu.Lock()
	if !m.progress.contacted {
		m.progress.contacted = true
		m.progress.firstContact = time.Now()
	}
	m.mu.Unlock()
	cluster.Signal(m.table.changed)
}

// activateIfSeedless makes a node without seeds a ready cluster of one. A node with changed
// settings first asks the owners that it knows.
func (m *Membership) activateIfSeedless() {
	m.mu.Lock()
	defer m.mu.Unlock()
	mustAsk := m.trial != nil && len(m.known.ByID) > 0
	if len(m.o.Join) == 0 && !mustAsk {
		m.progress.admitted = true
		m.activateLocked(time.Now())
		m.progress.ready = true
		m.noteOutsideLocked()
		m.noteOwnersLocked()
	}
}

// OwnersKnown returns a channel that is closed once this node knows an owner, possibly itself,
// so that its View can route calls. That happens shortly after the first contact, or after
// three seconds if no seed answers. A client waits no longer than that, even if it knows no
// owner, and nor does a node whose changed settings are rejected. The channel stays open if the
// membership fails or leaves first.
func (m *Membership) OwnersKnown() <-chan struct{} { return m.ownersKnown }

// noteOwnersLocked closes ownersKnown once this node has been admitted, and knows an owner or is a
// client. It also does so if the node is rejected, so that it can report that.
func (m *Membership) noteOwnersLocked() {
	known := len(m.view.Load().Announced()) > 0 || m.self.Role == cluster.RoleClient
	if (m.progress.admitted && known) || m.rejectionLocked() != "" {
		m.ownersOnce.Do(func() { close(m.ownersKnown) })
	}
}

// run is the main loop. It applies changes from gossip and calls tick until ctx ends.
func (m *Membership) run(ctx context.Context) {
	timer := time.NewTimer(joiningTick)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.table.changed:
			m.exchangeNotes()
			m.refresh(ctx)
		case now := <-timer.C:
			m.exchangeNotes()
			interval := m.tick(ctx, now)
			timer.Reset(tick.Shorten(interval))
		}
	}
}

// tick does the periodic work: it checks for name conflicts, advances the join, tracks outages
// and evicts absent owners. It returns the interval until the next tick.
func (m *Membership) tick(ctx context.Context, now time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := &m.progress
	if p.failed || m.self.State >= cluster.StateLeaving {
		return readyTick
	}
	m.placement.sweep(now)
	m.published.Store(new(m.placement))
	boots := m.table.boots()
	if !p.ready {
		m.countSameTicksLocked(boots)
	}
	for _, b := range m.sessions.newlyDown() {
		m.startSearchLocked(ctx, b, now)
		cluster.Signal(m.table.changed) // the session may have been kept open for a boot that gossip declared dead
	}
	if !m.checkNameConflictLocked(now, boots) {
		return joiningTick
	}
	waited := now.Sub(p.started)
	searchIsOver := p.contacted || waited >= aloneTimeout
	if !p.admitted && searchIsOver && m.changeAllowsAdmissionLocked() {
		p.admitted = true
		m.buildViewLocked(boots)
	}
	if p.admitted && p.activated.IsZero() && !m.hasRejectionLocked() && m.mayActivateLocked(now) {
		m.activateLocked(now)
		m.running.Go(func() { m.pushState(ctx) })
	}
	m.watchOwnersLocked(now)
	m.evictAbsentLocked(now)
	m.noteOwnersLocked()
	m.noteOutsideLocked()
	m.updateReadyLocked(now, boots)
	if p.ready {
		return readyTick
	}
	return joiningTick
}

// countSameTicksLocked counts the consecutive ticks with the same ring and boots.
func (m *Membership) countSameTicksLocked(boots []boot) {
	var h maphash.Hash
	h.SetSeed(viewHashSeed)
	maphash.WriteComparable(&h, m.ring.Digest())
	for _, b := range boots {
		b.outside = false // its change is no change of the members
		maphash.WriteComparable(&h, b)
	}
	if seen := h.Sum64(); seen == m.progress.viewHash {
		m.progress.sameTicks++
	} else {
		m.progress.viewHash = seen
		m.progress.sameTicks = 1
	}
}

var viewHashSeed = maphash.MakeSeed()

// mayActivateLocked reports whether an admitted node can become active: it has found no other node,
// it is still in the ring from its previous run, or the view has settled or timed out.
func (m *Membership) mayActivateLocked(now time.Time) bool {
	return !m.progress.contacted ||
		m.placement.records[m.self.ID].state == cluster.StateActive ||
		m.progress.sameTicks >= settledTicks ||
		now.Sub(m.progress.firstContact) >= viewTimeout
}

// activateLocked makes this node active. An owner adds its entry to the placement, at an incarnation
// above any seen for its ID.
func (m *Membership) activateLocked(now time.Time) {
	if own, ok := m.placement.records[m.self.ID]; ok && own.incarnation >= m.self.Incarnation {
		m.self.Incarnation = own.incarnation + 1
	}
	m.self.State = cluster.StateActive
	m.progress.activated = now
	m.progress.sameTicks = 0
	cluster.Signal(m.metaChanged)
	if m.self.Role != cluster.RoleOwner {
		return
	}
	if err := m.applyLocked([]wireEntry{{id: m.self.ID, entry: entry{m.self.Incarnation, cluster.StateActive}}}); err != nil {
		m.log.Error("cannot join the ring", "error", err)
	}
}

// reachesAllLocked reports whether the sessions to all live owners are up.
func (m *Membership) reachesAllLocked(boots []boot) bool {
	live := currentBoots(boots)
	for id, s := range m.sessions.byID {
		_, alive := live[id]
		_, owner := slices.BinarySearch(m.ring.Members(), id)
		if alive && owner && !s.peer.Reachable() {
			return false
		}
	}
	return true
}

// pushState exchanges state directly with up to maxTargets owners, which is faster than
// gossip.
func (m *Membership) pushState(ctx context.Context) {
	m.exchange(ctx, m.sample(m.liveTargets(), maxTargets))
}

// announceLoop gossips this node's meta whenever it changes, until ctx ends.
func (m *Membership) announceLoop(ctx context.Context) {
	for {
		select {
		case <-m.metaChanged:
			m.announce(announceTimeout)
		case <-ctx.Done():
			return
		}
	}
}

// announceTimeout bounds the wait for an announcement. Gossip continues to spread it
// afterward.
const announceTimeout = time.Second

// announce gossips this node's meta, and waits until memberlist has finished retransmitting it
// or the timeout passes.
func (m *Membership) announce(timeout time.Duration) {
	m.announceMu.Lock()
	defer m.announceMu.Unlock()
	if err := m.gossip.UpdateNode(timeout); err != nil {
		m.log.Debug("announcing this node timed out", "error", err)
	}
}
