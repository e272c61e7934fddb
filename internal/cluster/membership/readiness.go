package membership

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
)

// Readiness says whether this node should be sent traffic, and why not. Once
// ready it stays so until it leaves: peers that are slow or gone are a
// detail, not a reason to take more nodes away.
type Readiness struct {
	// Ready is set when the node has taken its place and its view of the
	// cluster has settled, or when it serves alone.
	Ready bool
	// Alone is set when the node serves and has seeds, and knows no owner
	// but itself.
	Alone bool
	// Conditions are in a fixed order.
	Conditions []Condition
}

// Condition is one thing that was looked at.
type Condition struct {
	// Name is "joined", "settled" or "peers", or of a node with a data directory
	// "data_dir".
	Name string
	// OK is set when all is well. The conditions "peers" and "data_dir" do not
	// bear on Ready, nor does "settled" once the node was ready.
	OK bool
	// Detail is for people; empty when there is nothing to say.
	Detail string
}

// Readiness reports whether this node should be sent traffic.
func (m *Membership) Readiness() Readiness {
	m.mu.Lock()
	defer m.mu.Unlock()
	boots := m.table.boots()
	r := Readiness{Ready: m.progress.ready, Alone: m.alone(boots)}
	r.Conditions = []Condition{m.joinedCondition(r.Alone), m.settledCondition(boots), m.peersCondition()}
	return r
}

// alone reports whether this node serves by itself although it has seeds.
func (m *Membership) alone(boots []boot) bool {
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

func (m *Membership) joinedCondition(alone bool) Condition {
	c := Condition{Name: "joined", OK: m.self.State == base.StateActive}
	switch {
	case m.progress.failed:
		c.Detail = ErrDuplicate.Error()
	case alone:
		c.Detail = "alone"
		if trouble := m.seeds.trouble(); trouble != "" {
			c.Detail += ": " + trouble
		}
	case c.OK:
	case m.self.State == base.StateJoining:
		c.Detail = "joining"
		if trouble := m.seeds.trouble(); trouble != "" && !m.progress.contacted {
			c.Detail += ": " + trouble
		}
	default:
		c.Detail = m.self.State.String()
	}
	return c
}

func (m *Membership) settledCondition(boots []boot) Condition {
	trouble := m.o.Trouble()
	c := Condition{Name: "settled", OK: m.progress.ready && trouble == ""}
	switch {
	case c.OK || m.self.State != base.StateActive:
	case trouble != "":
		c.Detail = trouble
	case !m.reachesAll(boots):
		c.Detail = "waiting for connections to the other owners"
	default:
		c.Detail = "waiting for the view of the cluster to stay the same"
	}
	return c
}

func (m *Membership) peersCondition() Condition {
	var missing []string
	for _, id := range m.ring.Members() {
		if id != m.self.ID && !m.reaches(id) {
			missing = append(missing, id)
		}
	}
	c := Condition{Name: "peers", OK: len(missing) == 0}
	if !c.OK {
		c.Detail = fmt.Sprintf("%d of %d owners out of reach: %s", len(missing), len(m.ring.Members()), strings.Join(missing, ", "))
	}
	if trouble := m.seeds.trouble(); !c.OK && trouble != "" && !m.progress.contacted {
		c.Detail += "; no seed has accepted this node: " + trouble
	}
	if old := m.lastOld.Load(); old != nil && time.Since(old.seen) < oldNodeMemory && !m.reaches(old.id) {
		c.OK, c.Detail = false, strings.TrimPrefix(fmt.Sprintf("%s; %s %v", c.Detail, old.id, errOldProtocol), "; ")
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

// reaches reports whether the session to the member is up.
func (m *Membership) reaches(id string) bool {
	s, ok := m.sessions.byID[id]
	return ok && s.peer.Reachable()
}
