package ownershipsim

import (
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// seedTimeout is how long a node looks for a cluster before it starts its own.
const seedTimeout = 3 * time.Second

// Host is a member: an ID, perhaps a disk, and at most one process.
type Host struct {
	ownership.Identity
	Kind
	w    *World
	node *node // nil while no process runs

	// state and the durable counters of tables[Primary] outlive a process.
	state  ownership.State
	tables [2]table
	// refuses says whether peers take the host for dead: those that reach it if it
	// has no process, and those that a firewall rejects if it has one.
	refuses bool
	// endedAt is when the last process ended. reused is set once another host has the address.
	endedAt time.Duration
	reused  bool
	// cutFrom holds the hosts that this one's messages do not reach.
	cutFrom map[*Host]bool
	// evicted is set while the cluster has given up on the host's counters.
	evicted bool
	// givenUp is set once an operator has asked to evict the host.
	givenUp bool
	// invitedAs is the client that the host was before an invitation, or nil.
	invitedAs *client
	// lastConfig is the host's latest primary configuration. met has the members that it knew when it left a chain.
	lastConfig *ownership.Config
	met        map[ownership.ID]bool
}

// Kind is how a host is set up.
type Kind struct {
	// Disk gives it a data directory, and Quotas gives it durable limits.
	Disk, Quotas bool
}

// Start adds a host and starts its process. An empty name is a fresh one.
func (w *World) Start(name, zone string) *Host { return w.StartAs(Kind{Disk: w.Disks}, name, zone) }

// StartAs is Start for a host of the given kind.
func (w *World) StartAs(kind Kind, name, zone string) *Host {
	h := &Host{Kind: kind, w: w, cutFrom: make(map[*Host]bool), met: make(map[ownership.ID]bool)}
	w.hosts = append(w.hosts, h)
	if name == "" {
		name = fmt.Sprintf("%c%d", 'a'+w.rand.IntN(26), len(w.hosts))
	}
	h.ID = ownership.ID(len(w.hosts))
	h.Name = name
	h.Zone = zone
	h.tables = [2]table{make(table, w.Partitions), make(table, w.Partitions)}
	h.Restart()
	return h
}

func (w *World) host(id ownership.ID) *Host {
	if id == 0 || int(id) > len(w.hosts) {
		return nil
	}
	return w.hosts[id-1]
}

// Running returns the hosts that have a process.
func (w *World) Running() []*Host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *Host) bool { return h.node == nil })
}

// Restart starts a process on the host's disk. Without disks it is only for Start.
func (h *Host) Restart() {
	w := h.w
	h.Instance++
	if !h.Disk {
		h.Instance = ownership.OnlyInstance
	}
	w.trace("start %s as member %d, %+v", h.Name, h.ID, h.Kind)
	h.lastConfig = h.state.Config
	n := newNode(h)
	h.node = n
	h.refuses = false
	wait := seedTimeout
	if len(w.hosts) == 1 {
		wait = 0
	}
	n.noteDurable()
	w.after(wait, n, n.bootstrap)
	w.gossip()
}

// bootstrap founds a cluster, unless the node knows one.
func (n *node) bootstrap() {
	if n.invitedAs != nil && n.authority.Config(ownership.Primary).Epoch == 0 {
		n.invitedAs.awaitOwnersAgain(n.Host)
		return
	}
	wall := n.w.now
	if n.w.Mixed {
		wall += time.Duration(n.ID) * time.Microsecond // so that no two clusters look like one
	}
	n.step(ownership.Bootstrap{Wall: int64(wall)}, nil)
}

// Kill ends the process. If refuses is false, its host falls silent too.
func (h *Host) Kill(refuses bool) {
	if h.node == nil {
		return
	}
	h.w.trace("kill %s, refuses %t", h.Name, refuses)
	h.node = nil
	h.refuses = refuses
	h.endedAt = h.w.now
	clear(h.tables[ownership.Provisional])
	for i := range h.tables[ownership.Primary] {
		h.tables[ownership.Primary][i].loseMemory(h.Disk)
	}
	h.w.forgiveLosses()
	h.w.gossip()
}

// ReuseAddress starts a host under a new name at the address of h, which has no process.
func (h *Host) ReuseAddress() *Host {
	h.refuses = true
	h.reused = true
	successor := h.w.StartAs(h.Kind, "", h.Zone)
	h.w.sameSide(successor, h)
	return successor
}

// provesExit reports whether n has proof that h has exited: it had a connection that h has closed,
// or another process answers in its place.
func (n *node) provesExit(h *Host) bool {
	if h.Disk || h.node != nil || !h.refuses || !connected(n.Host, h) {
		return false
	}
	return h.reused || n.startedAt < h.endedAt
}

// LoseDisk destroys the disk of a host that has no process.
func (h *Host) LoseDisk() {
	h.w.trace("lose the disk of %s", h.Name)
	clear(h.tables[ownership.Primary])
	h.Instance = 0
	if h.Disk {
		h.w.forgiveQuotas()
	}
	h.w.forgiveLosses()
}

// canRestart reports whether the host has a disk, and its name is free.
func (h *Host) canRestart() bool { return h.Disk && h.Instance > 0 && !h.nameInUse() }

func (h *Host) nameInUse() bool {
	return slices.ContainsFunc(h.w.Running(), func(o *Host) bool { return o.Name == h.Name })
}

// Leave tells the process to leave, and kills it if it has not within grace.
func (h *Host) Leave(grace time.Duration) {
	w := h.w
	n := h.node
	w.trace("%s leaves", h.Name)
	w.after(0, n, func() { n.step(ownership.Leave{}, nil) })
	w.after(grace, n, func() { h.Kill(true) })
}

// LeaveWithin is Leave for a process that resigns if its handoff takes longer than handoff.
func (h *Host) LeaveWithin(handoff, grace time.Duration) {
	w := h.w
	n := h.node
	h.Leave(grace)
	w.after(handoff, n, func() {
		w.trace("%s resigns", h.Name)
		n.step(ownership.Resign{Spent: n.spentEscrow()}, nil)
	})
}

// Stall stops the process for d. Its clock runs on.
func (h *Host) Stall(d time.Duration) {
	n := h.node
	if n == nil || n.stalled {
		return
	}
	h.w.trace("stall %s for %v", h.Name, d)
	n.stalled = true
	h.w.after(d, nil, n.resume)
}

// Evict is an operator's command at this host.
func (h *Host) Evict(name string, force bool) error {
	h.w.trace("%s evicts %s, force %t", h.Name, name, force)
	n := h.node
	before := n.authority.Config(ownership.Primary)
	n.step(ownership.Evict{Name: name, Force: force}, nil)
	if n.refusal == nil {
		h.w.noteOperator(name, n.authority.Config(ownership.Primary).Chain != before.Chain)
	}
	return n.refusal
}

// gossip tells every process, a moment later, which others run and which are known
// to be dead.
func (w *World) gossip() {
	for _, h := range w.Running() {
		n := h.node
		w.after(w.Latency+w.upTo(10*w.Jitter), n, func() {
			peers := ownership.Peers{HasYielded: w.Guests && len(w.clients) > 0}
			for _, other := range w.hosts {
				if other.node != nil {
					peers.Live = append(peers.Live, other.ID)
				}
				if other.refuses && (other.node == nil) == connected(h, other) {
					peers.Dead = append(peers.Dead, other.ID)
				}
				if n.provesExit(other) {
					peers.Exited = append(peers.Exited, other.ID)
				}
			}
			n.step(peers, nil)
		})
	}
}
