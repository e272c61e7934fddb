package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// host is a member: an ID, usually a disk, and at most one process.
type host struct {
	ownership.Identity
	w    *world
	node *node // nil while no process runs
	disk disk
	// refuses says whether peers can tell that the process has ended.
	refuses bool
	endedAt time.Duration
	// side is the host's part of a split network.
	side int
	// lost is set once the member cannot return, and expendable once its copies may be given up.
	lost, expendable bool
	// unmounted is set while the disk is missing, and unready while callers do not use the host.
	unmounted, unready bool
	// ownResets are the resets of whole policies that the host has made in a cluster of its own.
	ownResets map[uint64]ledger.Resets
}

func (w *world) addHost(name string) *host {
	h := &host{w: w, disk: disk{entries: make(map[ledger.Key]ledger.Value), share: make(map[string][]byte)}}
	h.disk.highest = make(map[uint64]int64)
	w.hosts = append(w.hosts, h)
	h.ID = ownership.ID(len(w.hosts))
	h.Name = name
	return h
}

// process returns the running process of a member, or nil.
func (w *world) process(id ownership.ID) *node {
	if id == 0 {
		return nil
	}
	return w.hosts[id-1].node
}

func (w *world) running() []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.node == nil })
}

// start starts a process, unless the host has one or lacks its disk.
func (h *host) start() {
	if h.node != nil || h.lost || h.unmounted {
		return
	}
	h.w.tracef("%s starts as member %d", h.Name, h.ID)
	if !h.Diskless() {
		h.Instance++
	}
	h.refuses = false
	h.node = newNode(h)
	h.w.gossip()
}

func (h *host) kill() {
	h.w.tracef("%s ends", h.Name)
	if h.node.unreported > 0 {
		h.w.count("crash after a commit, before its result")
	}
	if h.node.uncommitted > 0 {
		h.w.count("crash before a commit")
	}
	h.node = nil
	h.lost = h.lost || h.Diskless()
	h.refuses = !h.w.oneIn(4)
	h.endedAt = h.w.now
	h.w.gossip()
}

// gossip tells every process, a moment later, which others run and which are known to be dead.
func (w *world) gossip() {
	for _, h := range w.running() {
		n := h.node
		n.within(w.latency, func() {
			var peers ownership.Peers
			for _, other := range w.hosts {
				if other.node != nil {
					peers.Live = append(peers.Live, other.ID)
				} else if other.refuses && other.side == h.side {
					peers.Dead = append(peers.Dead, other.ID)
					if other.Diskless() && n.startedAt < other.endedAt {
						peers.Exited = append(peers.Exited, other.ID)
					}
				}
			}
			n.step(peers, nil)
		})
	}
}
