package membership

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
)

// DefaultEvictAfter is how long a member may be out of reach before the others
// take its place away.
const DefaultEvictAfter = 5 * time.Minute

// Why [Membership.Evict] refuses.
var (
	ErrNoMember    = base.ErrNoMember
	ErrMemberAlive = base.ErrMemberAlive
	ErrMinority    = base.ErrMinority
)

// absences are since when other owners have been out of this node's reach.
type absences struct {
	since map[string]time.Time
	// lingering are since when members that give up a place have been gone.
	lingering map[string]time.Time
	// majority is since when this node has been on the side of more than half
	// of the owners without a break; zero if it is not.
	majority time.Time
}

// look notes who of the owners is out of reach at now. absent lists those.
func (a *absences) look(now time.Time, owners int, absent []string) {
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

// overdue reports whether the member has been out of reach for that long, all
// the while on the side of the majority.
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

// majority reports whether some members are more than half of all.
func majority(some, all int) bool { return 2*some > all }

// followCore removes the names from the placement that the core has dropped. A name that it
// never admitted may belong to a cluster that has yet to merge, and is kept for EvictAfter.
// The caller holds mu.
func (m *Membership) followCore(core base.Core, now time.Time) {
	since := make(map[string]time.Time)
	for _, id := range m.placement.keepers(m.self.ID) {
		if m.reaches(id) || m.seen(id) {
			continue
		}
		since[id] = cmp.Or(m.absences.since[id], now)
		if omits, listedBefore := core.Omits(id); omits && (listedBefore || now.Sub(since[id]) >= m.o.EvictAfter) {
			if err := m.evict(id); err != nil {
				m.log.Error("cannot remove an evicted member from the ring", "member", id, "error", err)
			}
		}
	}
	m.absences.since = since
}

// evictAbsent takes the places of owners away that have been out of reach for
// too long. It counts that time itself only if there is no core. The caller holds mu.
func (m *Membership) evictAbsent(now time.Time) {
	if !m.owns() {
		return
	}
	if core := m.core.Load(); core != nil {
		m.followCore(*core, now)
		return
	}
	m.absences.look(now, len(m.ring.Members()), m.absent())
	var gone []string
	for _, id := range m.ring.Members() {
		if m.absences.overdue(id, now, m.o.EvictAfter) && !m.seen(id) {
			gone = append(gone, id)
		}
	}
	gone = append(gone, m.lingered(now)...)
	for _, id := range gone {
		m.log.Warn("evicting a member that has been unreachable for too long",
			"member", id, "after", m.o.EvictAfter)
		if err := m.evict(id); err != nil {
			m.log.Error("cannot evict a member", "member", id, "error", err)
		}
	}
}

// lingered lists the members that have left for so long, and may have kept counters.
func (m *Membership) lingered(now time.Time) (gone []string) {
	since := make(map[string]time.Time)
	for _, id := range m.placement.keepers(m.self.ID) {
		if m.placement.records[id].state != base.StateLeaving || m.reaches(id) || m.seen(id) {
			continue
		}
		since[id] = now
		if before, known := m.absences.lingering[id]; known {
			since[id] = before
		}
		if !m.absences.majority.IsZero() && now.Sub(since[id]) >= m.o.EvictAfter {
			gone = append(gone, id)
		}
	}
	m.absences.lingering = since
	return gone
}

// absent lists the owners that this node does not reach.
func (m *Membership) absent() []string {
	var absent []string
	for _, id := range m.ring.Members() {
		if id != m.self.ID && !m.reaches(id) {
			absent = append(absent, id)
		}
	}
	return absent
}

// seen reports whether gossip knows the member alive: others reach it, and it
// would claim its place anew.
func (m *Membership) seen(id string) bool {
	return m.table.alive(id, m.placement.records[id].incarnation)
}

// evict gives the place of a member to the others, and tells them.
func (m *Membership) evict(id string) error {
	own := m.placement.records[id]
	if err := m.apply([]placed{{id: id, entry: entry{own.incarnation, base.StateEvicted}}}); err != nil {
		return err
	}
	base.Signal(m.news)
	return nil
}

// Evict takes the place of a member away that is gone for good, without waiting
// until it has been out of reach for EvictAfter. If it comes back all the same,
// it claims its place anew.
//
// [ErrNoMember], [ErrMemberAlive] and [ErrMinority] say why not. The last one
// force overrules: it is for the survivors of a cluster most of which is lost.
// If the others live on elsewhere, both sides then admit every limit in full.
func (m *Membership) Evict(id string, force bool) error {
	core := m.core.Load()
	listed := m.mayEvict(id, force || core != nil)
	err := listed
	if errors.Is(listed, ErrMemberAlive) && !m.View().Reaches(id) && id != m.o.ID {
		return listed // gossip still sees it
	}
	if core != nil {
		// The two can differ: a member may have died before the core admitted it, or
		// after another took its name.
		if err = (*core).Evict(id, force); errors.Is(err, ErrNoMember) {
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
	return m.evict(id)
}

// mayEvict returns why the placement refuses an eviction, or nil.
func (m *Membership) mayEvict(id string, force bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	owners, absent := len(m.ring.Members()), len(m.absent())
	switch {
	case !slices.Contains(m.placement.keepers(""), id):
		return fmt.Errorf("%w: %q", ErrNoMember, id)
	case id == m.self.ID || m.reaches(id) || m.seen(id):
		return base.MemberAlive(id)
	case !force && 2*(owners-absent) < owners:
		return fmt.Errorf("%w, %d of %d: ask one on the other side, or use --force if the others are gone for good",
			ErrMinority, owners-absent, owners)
	}
	return nil
}
