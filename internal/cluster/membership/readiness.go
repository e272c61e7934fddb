package membership

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
)

// OtherIdentityKey is a part of [Condition.Detail] if a seed was refused because of its identity key.
const OtherIdentityKey = "has another identity key"

// Readiness reports whether this node should be sent traffic, and if not, why. A ready node
// stays ready until it leaves, because slow or missing peers are no reason to take more nodes
// out of service. The exception is a node that finds out that it runs on a copied data directory.
type Readiness struct {
	// Ready is set once the node is active and its view of the cluster has settled, or when it
	// serves alone.
	Ready bool
	// Alone is set if the node is active and has seeds, but knows no other owner.
	Alone bool
	// Conditions are in a fixed order.
	Conditions []Condition
}

// Condition is the result of one readiness check.
type Condition struct {
	// Name is "joined", "settled", "peers" or, on a node with a data directory, "data_dir". "setup" is
	// listed only while an operator's mistake keeps the node from being ready.
	Name string
	// OK is set if the check passed. "peers" and "data_dir" do not affect Ready, nor does
	// "settled" once the node has been ready.
	OK bool
	// Detail is a human-readable explanation. It may be empty.
	Detail string
}

// Readiness reports whether this node should be sent traffic.
func (m *Membership) Readiness() Readiness {
	m.mu.Lock()
	defer m.mu.Unlock()
	boots := m.table.boots()
	r := Readiness{Ready: m.progress.ready, Alone: m.aloneLocked(boots)}
	r.Conditions = []Condition{m.joinedConditionLocked(r.Alone), m.settledConditionLocked(boots), m.peersConditionLocked()}
	if mistake := m.mistakeLocked(); mistake != "" {
		r.Conditions = append(r.Conditions, Condition{Name: "setup", Detail: mistake})
	}
	return r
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

// aloneLocked reports whether this node serves by itself although it has seeds.
func (m *Membership) aloneLocked(boots []boot) bool {
	if len(m.o.Join) == 0 || m.self.State != base.StateActive {
		return false
	}
	for _, id := range m.ring.Members() {
		if id != m.self.ID {
			return false
		}
	}
	return !slices.ContainsFunc(boots, func(b boot) bool { return b.Role == base.RoleOwner })
}

// joinedConditionLocked returns the readiness condition that this node is an active member.
func (m *Membership) joinedConditionLocked(alone bool) Condition {
	c := Condition{Name: "joined", OK: m.self.State == base.StateActive}
	switch {
	case m.progress.failed:
		c.Detail = ErrDuplicate.Error()
	case alone:
		c.Detail = "alone"
		if trouble := m.seeds.errorSummary(); trouble != "" {
			c.Detail += ": " + trouble
		}
	case c.OK:
	case m.self.State == base.StateJoining:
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
func (m *Membership) settledConditionLocked(boots []boot) Condition {
	trouble := cmp.Or(m.blockedPortLocked(time.Now(), boots), m.o.Trouble())
	c := Condition{Name: "settled", OK: m.progress.ready && trouble == ""}
	switch {
	case c.OK || m.self.State != base.StateActive:
	case trouble != "":
		c.Detail = trouble
	case !m.reachesAllLocked(boots):
		c.Detail = "waiting for connections to the other owners"
	default:
		c.Detail = "waiting for the view of the cluster to stay the same"
	}
	return c
}

// peersConditionLocked returns the readiness condition that this node reaches all other owners, and
// has not recently refused a node for its old protocol.
func (m *Membership) peersConditionLocked() Condition {
	missing := m.unreachableOwnersLocked()
	c := Condition{Name: "peers", OK: len(missing) == 0}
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
