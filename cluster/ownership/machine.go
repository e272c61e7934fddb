package ownership

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/invariants"
)

// Options configures a Machine.
type Options struct {
	Self       Identity
	Partitions int
	Timing     Timing
	// Disk is what the data directory holds. It is nil if the node has none.
	Disk *Disk
	// Strays are the counters that the node starts with, apart from its stored copies.
	Strays []Stray
	// Unreplicated partitions have no standby. Only their owner decides them, and
	// needs no lease for that.
	Unreplicated bool
	// NoGuests makes the node act as release 0.7 does, which knows neither guests nor orphans. It is for simulations.
	NoGuests bool
}

// Disk is what earlier runs have stored.
type Disk struct {
	State  State
	Copies []Copy
}

// Machine is one node's state in the protocol. It is not safe for concurrent use.
//
// Invariants, between steps:
//   - A node that has resigned or departed is leaving.
//   - A node without a disk saves no state.
//   - A provisional group exists only on a node that has standbys and knows a cluster. Its chain is
//     later than every provisional chain that the node has left.
//   - The node's escrow is at most what the configuration gives it, and is covered only while the
//     configuration reserves it.
type Machine struct {
	self    Identity
	timing  Timing
	hasDisk bool
	disk    DiskState
	// unreplicated is Options.Unreplicated, and noGuests is Options.NoGuests.
	unreplicated, noGuests bool

	primary     *group
	provisional *group // nil while the primary group works
	// retired is the latest provisional chain that this node has left. The node
	// has forgotten its votes there, so it must not return.
	retired Chain
	// strandedAt is the primary version from which the latest provisional group started.
	strandedAt Version
	// partedAt is the last version of a chain that this node has succeeded although it may be working.
	partedAt Version
	// abandoned is State.Abandoned.
	abandoned []Version
	// remaining are the members that stayed behind when this node departed in its last run.
	remaining []Identity
	// stoppedLast is Health.StoppedLast.
	stoppedLast bool
	escrow      escrow
	mirroring

	// These are the latest events of their types.
	members      Peers
	congested    Congested
	maxTransfers int
	load         Load
	keepsDurable bool

	// leaving is set by Leave or Resign, and resigned by Resign. departed is State.Departed.
	leaving, resigned, departed bool
	// heardDurable is set once a member has said that it stores durable counts, until it is sure that none does.
	heardDurable bool
	// written and saved are the serial numbers of the latest State that was
	// handed to the driver, and of the latest that is on disk.
	written, saved uint64

	now Time
	out Output
}

// New returns a Machine that has taken no step.
func New(now Time, o Options) (*Machine, error) {
	if o.Self.ID == 0 || o.Self.Instance == 0 || o.Self.Name == "" || o.Partitions <= 0 {
		return nil, errors.New("an ID, an instance, a name and a number of partitions are required")
	}
	if err := o.Timing.validate(); err != nil {
		return nil, err
	}

	m := &Machine{
		self:         o.Self,
		timing:       o.Timing,
		hasDisk:      o.Disk != nil,
		unreplicated: o.Unreplicated,
		noGuests:     o.NoGuests,
		maxTransfers: o.Partitions,
		now:          now,
	}
	m.primary = newGroup(m, Primary, o.Partitions)
	if err := m.primary.restore(cmp.Or(o.Disk, new(Disk)), o.Strays); err != nil {
		return nil, fmt.Errorf("invalid stored ownership state: %w", err)
	}
	return m, nil
}

// Step processes one event. now must not go backwards.
func (m *Machine) Step(now Time, e Event) Output {
	m.now = now
	m.out = Output{Ops: m.out.Ops[:0], Messages: m.out.Messages[:0], Wake: Never}

	m.handle(e)
	m.primary.advance()

	// Each of these is a way to go on after the primary group has lost its quorum.
	m.advanceSuccession()
	m.replaceDead()
	m.advanceProvisional()

	if invariants.Enabled {
		m.checkInvariants()
	}
	return m.out
}

func (m *Machine) handle(e Event) {
	switch e := e.(type) {
	case *Message:
		if e.Scope == Provisional {
			m.joinProvisional(e.Config)
		}
		if g := m.group(e.Scope); g != nil && e.To.ID == m.self.ID {
			g.receive(e)
		}
	case Peers:
		m.noteYielded(e.HasYielded)
		m.members = e
		m.eachGroup(func(g *group) { g.meet(e.Live) })
		m.eachGroup((*group).noteExits)
	case StreamBroken:
		m.eachGroup(func(g *group) { g.restartStream(e.Peer) })
	case Congested:
		relieved := slices.ContainsFunc(m.congested, func(id ID) bool { return !slices.Contains(e, id) })
		m.congested = e
		if relieved {
			m.eachGroup((*group).fillBatch)
		}
	case MaxTransfers:
		m.maxTransfers = int(e)
	case Bootstrap:
		m.bootstrap(e)
	case Placed:
		if g := m.group(e.Scope); g != nil && g.config.Version == e.Version {
			g.place(e.Homes)
		}
	case Saved:
		m.primary.noteSaved(e.Serial)
	case Reconciled:
		m.primary.reconciled(e.Serial)
	case Deadline:
		m.timing.Deadline = time.Duration(e)
	case Load:
		m.load = e
	case DiskState:
		m.disk = e
	case KeepsDurable:
		m.keepsDurable = bool(e)
	case Leave:
		m.leaving = true
	case Resign:
		m.resign(e)
	case ReleaseMirror:
		m.released = true
		m.primary.upToDate = false
	case Evict:
		m.out.Err = m.evict(e)
	}
}

func (m *Machine) eachGroup(do func(*group)) {
	do(m.primary)
	if m.provisional != nil {
		do(m.provisional)
	}
}

func (m *Machine) group(s Scope) *group {
	if s == Provisional {
		return m.provisional
	}
	return m.primary
}

// passed reports whether t has come. If not, the machine is woken at t. Every
// timeout goes through here, so none needs a timer of its own.
func (m *Machine) passed(t Time) bool {
	m.wakeAt(t)
	return t <= m.now
}

// wakeAt asks the driver for a step no later than t, unless t has come.
func (m *Machine) wakeAt(t Time) {
	if t > m.now {
		m.out.Wake = min(m.out.Wake, t)
	}
}
