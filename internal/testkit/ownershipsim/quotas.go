package ownershipsim

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// quotas is the oracle for the durable counts of a mixed world. Unlike the one for other counts, it goes
// on across chains, and forgives nothing that a member without a disk does or suffers.
type quotas struct {
	// introduced is set once a host has had durable limits. There are no durable calls before that.
	introduced bool
	// counted has the highest confirmed count of each partition.
	counted []confirmedCount
	// counting is the configuration in which the latest durable call was decided.
	counting *ownership.Config
	// divided is set once disks count apart for a reason that no protocol can avoid. It ends the checks.
	divided bool
	// checked counts the decisions that were compared with a count above 0.
	checked int
	// excused counts those that lacked it, but met the exception for a new disk.
	excused int
}

// confirmedCount is a durable count, and the configuration in which an owner decided it.
type confirmedCount struct {
	units int64
	in    *ownership.Config
}

// AddQuotas is a reload that gives the host durable limits.
func (h *Host) AddQuotas() {
	h.w.trace("%s gets quotas", h.Name)
	h.Quotas = true
	if n := h.node; n != nil {
		n.run(n.noteDurable)
	}
}

// noteDurable tells the machine whether the node has durable limits or counts.
func (n *node) noteDurable() {
	if !n.w.Mixed {
		return
	}
	n.w.introduced = n.w.introduced || n.Quotas
	hasCount := func(e entry) bool { return e.copy[durableKey] > 0 || e.stray[durableKey] > 0 }
	keeps := n.Quotas || slices.ContainsFunc(n.tables[ownership.Primary], hasCount)
	if keeps != n.keepsDurable {
		n.keepsDurable = keeps
		n.step(ownership.KeepsDurable(keeps), nil)
	}
}

// chargeQuota ends a durable call at n. As in the ledger, that takes a disk.
func (n *node) chargeQuota(partition int, d *ownership.Decision, units int64) {
	w := n.w
	if d.Mode != ownership.Full || !n.Disk || !w.introduced {
		return
	}
	c := n.authority.Config(ownership.Primary)
	w.noteCounting(c)

	has := n.tables[ownership.Primary][partition].copy[durableKey]
	if want := w.counted[partition]; want.units > 0 && !w.divided {
		w.checked++
		switch {
		case has >= want.units:
		case w.beganWithNewDisks(c, want.in) && w.awaitsMerge(c, partition):
			w.trace("%s decides the quota of partition %d before the counts of another chain are merged", n.Name, partition)
			w.excused++
		default:
			w.fail("%s decides the quota of partition %d from %d, but %d were confirmed", n.Name, partition, has, want.units)
		}
	}
	n.charge(d, durableKey, units, func() {
		w.trace("%s confirms %d of the quota in partition %d", n.Name, has+units, partition)
		w.admitted[partition][durableKey] += units
		if has+units > w.counted[partition].units {
			w.counted[partition] = confirmedCount{units: has + units, in: c}
		}
	})
	n.noteDurable()
}

// beganWithNewDisks reports whether the chain of c was founded without the disks that vote in other, and its
// own first disks were never members of that chain. A node cannot tell such a chain from one that has counts.
func (w *World) beganWithNewDisks(c, other *ownership.Config) bool {
	first := w.firstConfig(c.Chain)
	isListed := func(m ownership.Member) bool { return first.Member(m.ID) != nil }
	if c.Chain == other.Chain || slices.ContainsFunc(diskVoters(other), isListed) {
		return false
	}
	wasThere := func(m ownership.Member) bool { return w.wasMember(m.ID, other.Chain) }
	return !slices.ContainsFunc(oldestDiskVoters(c), wasThere)
}

// awaitsMerge reports whether a disk still has the confirmed count of a partition from outside the chain of c.
func (w *World) awaitsMerge(c *ownership.Config, partition int) bool {
	want := w.counted[partition].units
	return slices.ContainsFunc(w.hosts, func(h *Host) bool {
		e := &h.tables[ownership.Primary][partition]
		inCopy := e.copyHeader != nil && e.copyHeader.Span.Chain != c.Chain && e.copy[durableKey] >= want
		inStray := e.strayHeader != nil && e.strayHeader.Origin.Chain != c.Chain && e.stray[durableKey] >= want
		return h.Disk && (inCopy || inStray)
	})
}

func (w *World) firstConfig(chain ownership.Chain) *ownership.Config {
	return w.configs[ownership.Primary][ownership.Version{Chain: chain, Epoch: 1}]
}

func (w *World) wasMember(id ownership.ID, chain ownership.Chain) bool {
	for _, c := range w.configs[ownership.Primary] {
		if c.Chain == chain && c.Member(id) != nil {
			return true
		}
	}
	return false
}

// noteMembers remembers the members of a chain that the node has just left.
func (n *node) noteMembers() {
	c := n.authority.Config(ownership.Primary)
	if c.Epoch == 0 {
		return
	}
	if last := n.lastConfig; last != nil && last.Chain != c.Chain {
		n.w.noteMove(n, c.Chain)
		for _, m := range last.Members {
			n.met[m.ID] = n.met[m.ID] || m.Status != ownership.Left
		}
	}
	n.lastConfig = c
}

// noteCounting records that the voters of c decide a durable call. If the last one was decided in another
// chain, and one of the two has never heard of the other's disks, nothing could have told it to wait.
func (w *World) noteCounting(c *ownership.Config) {
	before := w.counting
	w.counting = c
	if before != nil && before.Chain != c.Chain && (!w.knowsDisks(c, before) || !w.knowsDisks(before, c)) {
		w.trace("disks that have not met count apart")
		w.divided = true
	}
}

// knowsDisks reports whether the first disks to vote in c had heard of a disk that votes in other. What
// later ones knew does not matter: they have joined a cluster that counted already.
func (w *World) knowsDisks(c, other *ownership.Config) bool {
	first := w.firstConfig(c.Chain)
	for _, m := range oldestDiskVoters(c) {
		knows := func(o ownership.Member) bool { return first.Member(o.ID) != nil || w.host(m.ID).met[o.ID] }
		if !slices.ContainsFunc(diskVoters(other), knows) {
			return false
		}
	}
	return true
}

// oldestDiskVoters returns the disks that have voted in c for longest. One disk must vote there.
func oldestDiskVoters(c *ownership.Config) []ownership.Member {
	voters := diskVoters(c)
	oldest := slices.MinFunc(voters, func(a, b ownership.Member) int { return cmp.Compare(a.Since, b.Since) })
	return slices.DeleteFunc(voters, func(m ownership.Member) bool { return m.Since != oldest.Since })
}

func diskVoters(c *ownership.Config) []ownership.Member {
	return slices.DeleteFunc(slices.Clone(c.Members), func(m ownership.Member) bool {
		return m.Diskless() || m.Status > ownership.Leaving
	})
}

// noteOperator records an eviction that a node has accepted.
func (w *World) noteOperator(name string, forced bool) {
	w.divided = w.divided || forced
	for _, h := range w.hosts {
		h.givenUp = h.givenUp || (h.Disk && h.Name == name)
	}
}

// noteGivenUp forgives the counts if c is the first configuration without a disk that an operator has evicted.
// It does the same if a voter has started after the last such disk fell silent. That one cannot know
// that there are quotas, and evicts the disk as in a cluster without any.
func (w *World) noteGivenUp(c *ownership.Config) {
	before := w.configs[ownership.Primary][ownership.Version{Chain: c.Chain, Epoch: c.Epoch - 1}]
	if before == nil {
		return
	}
	isUnaware := func(m ownership.Member) bool {
		n := w.host(m.ID).node
		return m.Status <= ownership.Leaving && n != nil && !n.keepsDurable && !n.heardDurable
	}
	for _, m := range before.Members {
		evicted := !m.Diskless() && m.Status != ownership.Left && c.Member(m.ID) == nil
		if evicted && (w.host(m.ID).givenUp || slices.ContainsFunc(before.Members, isUnaware)) {
			w.forgiveQuotas()
		}
	}
}

// forgiveQuotas follows the loss of a disk. The next confirmed call of each partition sets its count again.
func (w *World) forgiveQuotas() { clear(w.counted) }
