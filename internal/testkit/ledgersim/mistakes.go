package ledgersim

import (
	"io"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/replication"
)

// mistakes lists what an operator can do wrong. Each happens between two rounds of faults.
var mistakes = []func(*world){
	(*world).restoreOldDisk, (*world).replaceWithClone, (*world).restartWithoutVolume, (*world).crashWithoutVolumes,
	(*world).admitStranger,
}

// Mistakes is Random with one mistake of an operator. Down members are evicted so soon that it happens
// during the faults. tracer may be nil.
func Mistakes(seed uint64, tracer io.Writer) Report {
	w := newWorld(seed, tracer)
	w.timing.FullAfter = time.Second
	w.timing.EvictAfter = time.Second
	return w.play(func() { pick(w, mistakes)(w) })
}

// disturbAndMend plays a whole round of faults.
func (w *world) disturbAndMend() {
	w.disturb(w.request)
	w.mend()
}

// serve has callers make requests for a while. Some are still in flight when it returns.
func (w *world) serve() {
	const atMost = 400 * time.Millisecond
	d := w.upTo(atMost)
	w.load(w.now+d, w.request)
	w.run(d)
}

func (w *world) restoreOldDisk() {
	if h := w.goBackInTime(); h != nil {
		h.note("old disk")
		w.meetOldDisk(h)
	}
}

// replaceWithClone starts an earlier copy of a disk under a new name, in place of its member. While the
// member runs, a driver ignores its clone, so that case is left out.
func (w *world) replaceWithClone() {
	if h := w.goBackInTime(); h != nil {
		h.note("cloned disk")
		h.Name += "c"
		w.meetOldDisk(h)
	}
}

// goBackInTime kills a host, and often all others, and gives it a disk that it had earlier. It returns
// nil if that would lose what the guarantees do not cover.
func (w *world) goBackInTime() *host {
	h := pick(w, w.hosts)
	var old *disk
	takeSnapshot := func() {
		// A share numbers a call only when it sends it, so an old disk would send it as a new one.
		if h.node != nil && h.node.share.Pending() == 0 && !h.node.share.Dirty() && !h.node.writingShare {
			old = h.disk.clone()
		}
	}
	w.after(w.upTo(faultsFor), nil, takeSnapshot)
	w.disturbAndMend()
	if w.oneIn(2) {
		takeSnapshot()
	}
	w.serve()

	if old == nil || !h.stays() || h.node.share.Pending() > 0 || h.mayDecideAlone(old) || w.isVoting() || !h.giveUp() {
		return nil
	}
	crashesAll := !w.oneIn(4)
	for _, other := range w.running() {
		if other == h || crashesAll {
			other.kill()
		}
	}
	h.disk = *old
	return h
}

// mayDecideAlone reports whether the host could be a quorum by itself in the configuration on a disk,
// or in the one that it has voted for.
func (h *host) mayDecideAlone(d *disk) bool {
	stored := replication.ReadMemberRecord(d.member).State
	return h.isOnlyVoter(stored.Config) || h.isOnlyVoter(stored.Vote.Value)
}

// isOnlyVoter reports whether c, which may be nil, has no other voter.
func (h *host) isOnlyVoter(c *ownership.Config) bool {
	if c == nil {
		return false
	}
	otherVoters := slices.DeleteFunc(slices.Clone(c.Members), func(m ownership.Member) bool {
		return m.ID == h.ID || m.Status > ownership.Leaving
	})
	return len(otherVoters) == 0
}

// isVoting reports whether a member has a vote or a configuration that some disk lacks.
func (w *world) isVoting() bool {
	return slices.ContainsFunc(w.running(), func(h *host) bool {
		stored := replication.ReadMemberRecord(h.disk.member).State
		return stored.Config == nil || stored.Config.Version != w.latest.Version || h.node.vote.Value != nil
	})
}

// meetOldDisk starts all hosts together, and goes on with the faults once h has met the current copies.
func (w *world) meetOldDisk(h *host) {
	for _, each := range w.hosts {
		w.after(w.upTo(50*time.Millisecond), nil, each.start)
	}
	w.run(50 * time.Millisecond)
	w.await("the old disk to be replaced", func() bool { return w.settled() && w.inSync() })
	h.expendable = false
	w.disturb(w.request)
}

// inSync reports whether every node has recovered, and no owner has counters left to copy.
func (w *world) inSync() bool {
	return !slices.ContainsFunc(w.running(), func(h *host) bool {
		p := h.node.inspector.Progress()
		return !p.Recovered || p.Unsynced+p.Incoming+p.Outgoing > 0
	})
}

// restartWithoutVolume stops all hosts in order, and starts them with the last one's volume missing.
func (w *world) restartWithoutVolume() {
	w.disturbAndMend()
	w.await("all copies", w.inSync)
	var last *host
	for running := w.running(); len(running) > 0 && w.Err == nil; running = w.running() {
		last = pick(w, running)
		n := last.node
		n.update(func() { n.inspector.Post(ownership.Leave{}) })
		w.await("an orderly stop", func() bool { return last.node == nil })
	}
	if w.Err != nil || !slices.ContainsFunc(w.hosts, func(h *host) bool { return h != last && !h.lost }) {
		return // with no other disk, nothing remembers the cluster
	}

	last.note("missing volume of the last node")
	w.missing = w.confirmed

	// A member that has left beside a failing disk keeps its configuration, which needs the missing volume's vote.
	awaitsVolume := slices.ContainsFunc(w.hosts, func(h *host) bool {
		stored := replication.ReadMemberRecord(h.disk.member).State
		return h != last && !h.lost && stored.Config != nil && !stored.Departed
	})
	standIn := last.unmount()
	standIn.unready = true // it may start alone, and would then count from zero
	for _, h := range w.hosts {
		w.after(w.upTo(300*time.Millisecond), nil, func() {
			h.start()
			if n := h.node; n != nil {
				n.within(300*time.Millisecond, n.bootstrap)
			}
		})
	}
	w.run(600 * time.Millisecond)
	if !awaitsVolume {
		w.await("one cluster", w.isOneCluster)
		standIn.unready = false
	}

	w.disturb(w.request)
	w.remount()
}

func (w *world) isOneCluster() bool {
	return !slices.ContainsFunc(w.running(), func(h *host) bool {
		return h.node.config().Version != w.latest.Version || !h.node.inspector.Progress().Recovered
	})
}

// crashWithoutVolumes has the hosts with the copies of a partition, or one of them, come back from a crash with their volumes missing.
func (w *world) crashWithoutVolumes() {
	w.disturbAndMend()
	w.await("all copies", w.inSync)
	w.serve()
	hasCopy := func(h *host, p int) bool { return h.node.inspector.Holding(p).Copy.Role != ownership.None }
	for _, h := range w.running() {
		isLast := len(w.running()) == 1 // without it, nothing would remember the cluster
		if hasCopy(h, 0) && !isLast && !w.oneIn(5) {
			h.note("missing volume")
			h.kill()
			w.soon(h.unmount().start)
		}
	}
	for p := range partitions {
		w.missing[p] = w.confirmed[p] && !slices.ContainsFunc(w.running(), func(h *host) bool { return hasCopy(h, p) })
		if w.missing[p] {
			w.count("partition on missing volumes")
		}
	}

	w.disturb(w.request)
	w.remount()
}

// unmount takes the disk from a host that has no process. It returns the member that has its name meanwhile.
func (h *host) unmount() (standIn *host) {
	h.unmounted = true
	h.refuses = true
	return h.w.addHost(h.Name)
}

// remount brings the missing volumes back. Their stand-ins may have calls in their shares, so they stay
// under other names.
func (w *world) remount() {
	w.conditions = calm
	w.await("the end of the faults", func() bool { return w.now > w.quietAt })
	w.run(time.Second)
	w.missing = [partitions]bool{}
	for _, h := range w.hosts {
		if !h.unmounted {
			continue
		}
		h.unmounted = false
		for _, other := range w.hosts {
			if other != h && other.Name == h.Name && !other.lost {
				if other.node != nil {
					other.kill()
				}
				other.Name += "s"
			}
		}
	}
}

// admitStranger has a node found a cluster of its own, reset the whole policy there, and then join.
func (w *world) admitStranger() {
	w.disturbAndMend()
	h := w.addHost(w.newName())
	h.side = int(h.ID)
	h.unready = true
	h.start()
	n := h.node
	n.update(n.bootstrap)
	w.await("a second cluster", func() bool { return n.inspector.Progress().Recovered })

	// The callers' books have only the usage after the reset.
	k := pick(w, w.keys)
	w.buyAlone(n, k)
	afterReset := *k
	afterReset.generation = uint64(w.wall().UnixMilli())
	afterReset.salt = w.rand.Uint64()
	afterReset.subject.Hi ^= afterReset.salt
	h.ownResets = map[uint64]ledger.Resets{scope.Policy: {afterReset.generation}}
	w.purchases = append(w.purchases, w.buyAlone(n, &afterReset))

	h.note("stranger with a reset")
	own := n.config().Chain
	h.moveTo(0)

	// Until the books are merged, the reset of a key clears only the cluster's part of its usage.
	w.await("the stranger to join", func() bool { return n.config().Chain != own && w.settled() })
	h.unready = false
	w.disturb(w.request)
}

// buyAlone makes a check at a node that is a cluster by itself. The cost is small, because a sum of
// two clusters crosses a threshold without an event.
func (w *world) buyAlone(n *node, k *key) *purchase {
	p := &purchase{keys: []*key{k}, estimate: 1 + w.rand.Int64N(10)}
	n.update(func() { n.check(p) })
	w.await("a check of the stranger", func() bool { return !p.checks[0].inFlight() && n.share.Pending() == 0 })
	return p
}
