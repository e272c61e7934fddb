package ledgersim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// host is a member: an ID, usually a disk, and at most one process.
type host struct {
	ownership.Identity
	w    *world
	node *node // nil while no process runs
	disk disk
	escrowBook
	// refuses says whether peers can tell that the process has ended.
	refuses bool
	endedAt time.Duration
	// side is the host's part of a split network, and movedAt when it last changed.
	side    int
	movedAt time.Duration
	// clockOffset sets the monotonic clocks of the host apart from those of others.
	clockOffset time.Duration
	// lost is set once the member cannot return, and expendable once its copies may be given up.
	lost, expendable bool
	// unmounted is set while the disk is missing, and unready while callers do not use the host.
	unmounted, unready bool
	// ownResets are the resets of whole policies that the host has made in a cluster of its own.
	ownResets map[uint64]ledger.Resets
}

func (w *world) addHost(name string) *host {
	h := &host{w: w, disk: newDisk(), clockOffset: w.upTo(time.Hour)}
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
	hasYielded := h.node.exits && !h.node.closing
	if !hasYielded && h.node.authority.Departure() != ownership.Departed {
		h.w.hadFailover = true
	}
	h.node.excuseCrash()
	h.node.killTasks()
	h.node = nil
	h.lost = h.lost || h.Diskless()
	h.refuses = !h.w.oneIn(4)
	h.endedAt = h.w.now
	h.w.gossip()
}
