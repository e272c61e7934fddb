package membership

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// OtherIdentityKey is a part of [cluster.Condition.Detail] if a seed was refused because of its identity key.
const OtherIdentityKey = "has another identity key"

// Readiness reports whether this node should be sent traffic.
func (m *Membership) Readiness() cluster.Readiness {
	m.mu.Lock()
	defer m.mu.Unlock()
	boots := m.table.boots()
	r := cluster.Readiness{Ready: m.progress.ready, Alone: m.aloneLocked(boots)}
	r.Conditions = []cluster.Condition{m.joinedConditionLocked(r.Alone), m.settledConditionLocked(boots), m.peersConditionLocked()}
	if mistake := m.mistakeLocked(); mistake != "" {
		r.Conditions = append(r.Conditions, cluster.Condition{Name: "setup", Detail: mistake})
	}
	return r
}

// updateReadyLocked decides whether this node is ready, and logs what keeps it from that.
func (m *Membership) updateReadyLocked(now time.Time, boots []boot) {
	p := &m.progress
	if blocked := m.blockedPortLocked(now, boots); blocked != "" && m.refused.allow(blocked) {
		m.log.Warn("cannot join the cluster yet", "reason", blocked)
	}
	if mistake := m.mistakeLocked(); mistake != "" {
		p.ready = false
		if m.refused.allow(mistake) {
			m.log.Error("this node does not become ready", "reason", mistake)
		}
		return
	}
	if p.ready {
		return
	}

	facts := m.startFactsLocked(now)
	missing := facts.missingPeers()
	p.ready = facts.waitsFor() == ""
	switch {
	case p.ready && missing != "":
		m.log.Warn("peers are still missing, but this node now reports ready; see docs/troubleshooting.md#nodes-do-not-join", "reason", missing)
	case missing != "":
		p.missedPeers = now
		// Most starts miss their peers for a moment, which is not worth a line.
		if facts.running >= aloneTimeout && m.refused.allow(missing) {
			m.log.Warn("not ready yet", "reason", missing)
		}
	}
	if p.ready {
		m.log.Info("ready", "owners", len(m.ring.Members()), "alone", m.aloneLocked(boots))
	}
}

// startFactsLocked collects the facts from which a node decides that it is ready.
func (m *Membership) startFactsLocked(now time.Time) startFacts {
	// An answer that lists this node may list others too. A round adds those to gossip before it clears the
	// doubt, so reading in the opposite order could show neither the doubt nor the others.
	doubtfulNames := m.seeds.doubtfulNames()
	boots := m.table.boots()

	p := &m.progress
	activeFor := now.Sub(p.activated)
	seesOwner := slices.ContainsFunc(boots, func(b boot) bool { return b.Role == cluster.RoleOwner && b.State < cluster.StateLeft })
	return startFacts{
		running:   now.Sub(p.started),
		active:    !p.activated.IsZero(),
		activeFor: activeFor,
		fault:     cmp.Or(m.mistakeLocked(), m.blockedPortLocked(now, boots)),

		doubtfulNames:  doubtfulNames,
		seesOwner:      seesOwner,
		missingMembers: m.missingMembersLocked(),
		awaitsSeeds:    m.o.AwaitsSeeds != nil && m.o.AwaitsSeeds(),
		foundFor:       min(activeFor, now.Sub(p.missedPeers)),

		// A node that has started a cluster of its own is settled in it, but has yet to join the others.
		settled:     m.o.Settled() && (!seesOwner || !m.hasOwnClusterLocked()),
		contacted:   p.contacted,
		steadyView:  p.sameTicks >= settledTicks,
		reachesSome: slices.ContainsFunc(m.ring.Members(), m.reachesLocked),
		reachesAll:  m.reachesAllLocked(boots),
	}
}

// missingMembersLocked returns startFacts.missingMembers. A new node has no evidence of its own, and
// one without seeds can only wait to be found.
func (m *Membership) missingMembersLocked() []string {
	if len(m.o.Placement) == 0 || len(m.o.Join) == 0 {
		return nil
	}
	return m.o.Missing()
}

// hasOwnClusterLocked reports whether the core's configuration gives every key to this node, and no copy to another.
func (m *Membership) hasOwnClusterLocked() bool {
	if m.o.HasMirror != nil && m.o.HasMirror() {
		return false
	}
	r := m.assigned.Load()
	return r != nil && slices.Equal(r.Members(), []string{m.self.ID})
}

// mistakeLocked describes the operator's mistake that keeps this node from being ready, or returns "". It needs
// evidence from a peer, so a node that only cannot reach its peers has none.
func (m *Membership) mistakeLocked() string {
	if original := m.o.Original(); original != "" {
		return fmt.Sprintf("this node runs on a copy of the data directory of %s: stop this node, and start it on an empty directory; "+
			"to rename %[1]s instead, stop it, and start it on its own directory under the new name", original)
	}
	return m.rejectionLocked()
}

// aloneLocked reports whether this node is by itself although it has seeds.
func (m *Membership) aloneLocked(boots []boot) bool {
	hasTried := m.self.State == cluster.StateActive || m.rejectionLocked() != ""
	if len(m.o.Join) == 0 || !hasTried {
		return false
	}
	for _, id := range m.ring.Members() {
		if id != m.self.ID {
			return false
		}
	}
	return !slices.ContainsFunc(boots, func(b boot) bool { return b.Role == cluster.RoleOwner })
}

// joinedConditionLocked returns the readiness condition that this node is an active member.
func (m *Membership) joinedConditionLocked(alone bool) cluster.Condition {
	c := cluster.Condition{Name: "joined", OK: m.self.State == cluster.StateActive}
	switch {
	case m.progress.failed:
		c.Detail = cluster.ErrDuplicate.Error()
	case alone:
		c.Detail = "alone"
		if trouble := m.seeds.errorSummary(); trouble != "" {
			c.Detail += ": " + trouble
		}
	case c.OK:
	case m.self.State == cluster.StateJoining:
		c.Detail = "joining"
		if trouble := m.seeds.errorSummary(); trouble != "" && !m.progress.contacted {
			c.Detail += ": " + trouble
		}
	default:
		c.Detail = m.self.State.String()
	}
	return c
}

// settledConditionLocked returns the readiness condition that this node has become ready, and that
// neither blockedPortLocked nor Options.Trouble reports anything.
func (m *Membership) settledConditionLocked(boots []boot) cluster.Condition {
	trouble := cmp.Or(m.blockedPortLocked(time.Now(), boots), m.o.Trouble())
	c := cluster.Condition{Name: "settled", OK: m.progress.ready && trouble == ""}
	if c.OK || m.self.State != cluster.StateActive {
		return c
	}

	c.Detail = trouble
	if m.progress.ready {
		return c
	}
	facts := m.startFactsLocked(time.Now())
	if missing := facts.missingPeers(); missing != "" {
		c.Detail = strings.TrimSuffix(missing+"; "+cmp.Or(trouble, m.seeds.errorSummary()), "; ")
	}
	if c.Detail == "" && facts.fault == "" { // a mistake has a condition of its own
		c.Detail = facts.waitsFor()
	}
	return c
}

// peersConditionLocked returns the readiness condition that this node reaches all other owners, and
// has not recently refused a node for its old protocol.
func (m *Membership) peersConditionLocked() cluster.Condition {
	missing := m.unreachableOwnersLocked()
	c := cluster.Condition{Name: "peers", OK: len(missing) == 0}
	if !c.OK {
		c.Detail = fmt.Sprintf("%d of %d owners out of reach: %s", len(missing), len(m.ring.Members()), strings.Join(missing, ", "))
	}
	if trouble := m.seeds.errorSummary(); !c.OK && trouble != "" && !m.progress.contacted {
		c.Detail += "; no seed has accepted this node: " + trouble
	}
	if conflict := m.sessions.versionConflict(); conflict != "" {
		c.OK = false
		c.Detail = strings.TrimPrefix(c.Detail+"; "+conflict, "; ")
	}
	if old := m.lastOld.Load(); old != nil && time.Since(old.seen) < oldNodeMemory && !m.reachesLocked(old.id) {
		c.OK = false
		c.Detail = strings.TrimPrefix(fmt.Sprintf("%s; %s %v", c.Detail, old.id, errOldProtocol), "; ")
	}
	return c
}

// oldNode is a node that was refused with errOldProtocol.
type oldNode struct {
	id   string
	seen time.Time
}

// oldNodeMemory is how long readiness reports an oldNode that has not been upgraded.
const oldNodeMemory = time.Minute

// reachesLocked reports whether the session to the member is up.
func (m *Membership) reachesLocked(id string) bool {
	s, ok := m.sessions.byID[id]
	return ok && s.peer.Reachable()
}
