package membership

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// gossipDelay is the time allowed for gossip to tell every node of a new process.
const gossipDelay = 2 * time.Second

// absences tracks how long other owners have been unreachable from this node.
type absences struct {
	since map[string]time.Time
	// leaving holds, for members in StateLeaving, when they became unreachable.
	leaving map[string]time.Time
	// majority is the time since which this node has continuously reached a majority of the
	// owners, or zero if it does not reach one.
	majority time.Time
}

// update records that the absent owners are unreachable at now. owners is the size of the
// ring.
func (a *absences) update(now time.Time, owners int, absent []string) {
	since := make(map[string]time.Time, len(absent))
	for _, id := range absent {
		since[id] = now
		if before, known := a.since[id]; known {
			since[id] = before
		}
	}
	a.since = since
	switch {
	case !majority(owners-len(absent), owners):
		a.majority = time.Time{}
	case a.majority.IsZero():
		a.majority = now
	}
}

// overdue reports whether the member has been unreachable for the duration after, with this
// node in the majority for all of that time.
func (a *absences) overdue(id string, now time.Time, after time.Duration) bool {
	since, absent := a.since[id]
	if !absent || a.majority.IsZero() {
		return false
	}
	if a.majority.After(since) {
		since = a.majority
	}
	return now.Sub(since) >= after
}

// majority reports whether some is more than half of all.
func majority(some, all int) bool { return 2*some > all }

// applyCoreEvictionsLocked evicts from the placement the unreachable members that the ownership
// protocol (core) no longer lists. A member that it never listed may belong to a cluster that
// has yet to merge, and is kept for EvictAfter.
func (m *Membership) applyCoreEvictionsLocked(core cluster.Core, now time.Time) {
	since := make(map[string]time.Time)
	for _, id := range m.placement.holders(m.self.ID) {
		if m.seemsAliveLocked(id, now) {
			continue
		}
		since[id] = cmp.Or(m.absences.since[id], now)
		omits, listedBefore := core.Omits(id)

		// A node that has left starts again without a configuration. If it returns after the other members have
		// been replaced, only the stored placement shows that they were listed.
		listedBefore = listedBefore || m.leftBehind.records[id].entry == m.placement.records[id].entry
		if omits && (listedBefore || now.Sub(since[id]) >= m.o.EvictAfter) {
			if err := m.evictLocked(id); err != nil {
				m.log.Error("cannot remove an evicted member from the ring", "member", id, "error", err)
			}
		}
	}
	m.absences.since = since
}

// seemsAliveLocked reports whether this node reaches a member, or gossip lists it. Gossip lists a dead
// process for many seconds, so it does not count for an incarnation that this node has reached and
// whose port now refuses. A live member that is evicted reclaims its entry at a higher one.
func (m *Membership) seemsAliveLocked(id string, now time.Time) bool {
	if m.reachesLocked(id) {
		return true
	}
	s := m.sessions.byID[id]
	lost := s != nil && s.reached == m.placement.records[id].incarnation && cluster.Refuses(s.peer)

	// A restarted member's entry can arrive over a session before gossip lists its new process. The
	// core has then evicted the previous process, not this one.
	justAnnounced := now.Sub(m.placement.records[id].since) < gossipDelay
	return !lost && (justAnnounced || m.aliveInGossipLocked(id))
}

// evictAbsentLocked evicts owners that have been unreachable for EvictAfter. If the ownership protocol
// is running, it applies that protocol's evictions instead.
func (m *Membership) evictAbsentLocked(now time.Time) {
	if !m.isActiveOwnerLocked() {
		return
	}
	if core := m.core.Load(); core != nil {
		m.applyCoreEvictionsLocked(*core, now)
		return
	}
	m.absences.update(now, len(m.ring.Members()), m.unreachableOwnersLocked())
	var gone []string
	for _, id := range m.ring.Members() {
		if m.absences.overdue(id, now, m.o.EvictAfter) && !m.aliveInGossipLocked(id) {
			gone = append(gone, id)
		}
	}
	gone = append(gone, m.overdueLeaversLocked(now)...)
	for _, id := range gone {
		m.log.Warn("evicting a member that has been unreachable for too long",
			"member", id, "after", m.o.EvictAfter)
		if err := m.evictLocked(id); err != nil {
			m.log.Error("cannot evict a member", "member", id, "error", err)
		}
	}
}

// overdueLeaversLocked returns the members in StateLeaving that have been gone for EvictAfter. They
// stay in the placement until then because they may still have counters.
func (m *Membership) overdueLeaversLocked(now time.Time) (gone []string) {
	since := make(map[string]time.Time)
	for _, id := range m.placement.holders(m.self.ID) {
		if m.placement.records[id].state != cluster.StateLeaving || m.reachesLocked(id) || m.aliveInGossipLocked(id) {
			continue
		}
		since[id] = now
		if before, known := m.absences.leaving[id]; known {
			since[id] = before
		}
		if !m.absences.majority.IsZero() && now.Sub(since[id]) >= m.o.EvictAfter {
			gone = append(gone, id)
		}
	}
	m.absences.leaving = since
	return gone
}

// unreachableOwnersLocked returns the other owners to which this node has no working session.
func (m *Membership) unreachableOwnersLocked() []string {
	var absent []string
	for _, id := range m.ring.Members() {
		if id != m.self.ID && !m.reachesLocked(id) {
			absent = append(absent, id)
		}
	}
	return absent
}

// aliveInGossipLocked reports whether gossip considers the member alive. Evicting it would be
// useless: other nodes reach it, and it would reclaim its entry.
func (m *Membership) aliveInGossipLocked(id string) bool {
	return m.table.alive(id, m.placement.records[id].incarnation)
}

// evictLocked marks a member as evicted in the placement, and pushes that to other owners.
func (m *Membership) evictLocked(id string) error {
	own := m.placement.records[id]
	if err := m.applyLocked([]wireEntry{{id: id, entry: entry{own.incarnation, cluster.StateEvicted}}}); err != nil {
		return err
	}
	cluster.Signal(m.placementChanged)
	return nil
}

// Evict removes a member that is permanently gone, without waiting for EvictAfter. If the
// member does come back, it rejoins the ring.
//
// Evict can fail with [cluster.ErrNoMember], [cluster.ErrMemberAlive] or [cluster.ErrMinority]. force overrides
// ErrMinority, for the survivors of a cluster that has lost most of its members. If those
// members are in fact still running, both sides then admit every limit in full.
func (m *Membership) Evict(id string, force bool) error {
	core := m.core.Load()
	listed := m.checkEvictable(id, force || core != nil)
	err := listed
	if errors.Is(listed, cluster.ErrMemberAlive) && !m.View().Reaches(id) && id != m.o.ID {
		return listed // gossip still sees it
	}
	if core != nil {
		// The core and the placement can differ: a member may have died before the core admitted it, or
		// after another took its name.
		if err = (*core).Evict(id, force); errors.Is(err, cluster.ErrNoMember) {
			err = listed
		}
	}
	if err != nil {
		return err
	}
	m.log.Warn("member evicted by an operator", "member", id)
	if listed != nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.evictLocked(id)
}

// checkEvictable returns an error if the placement does not allow the eviction.
func (m *Membership) checkEvictable(id string, force bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	owners := len(m.ring.Members())
	absent := len(m.unreachableOwnersLocked())
	switch {
	case !slices.Contains(m.placement.holders(""), id):
		return fmt.Errorf("%w: %q", cluster.ErrNoMember, id)
	case id == m.self.ID || m.reachesLocked(id) || m.aliveInGossipLocked(id):
		return cluster.MemberAlive(id)
	case !force && 2*(owners-absent) < owners:
		return fmt.Errorf("%w, %d of %d: ask one on the other side, or use --force if the others are gone for good",
			cluster.ErrMinority, owners-absent, owners)
	}
	return nil
}
