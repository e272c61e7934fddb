package ledgersim

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// The guarantee of on_cut: conserve is that all nodes together admit at most the limit, and that the owner
// ends up with a count of all that they have admitted. It has these exceptions:
//
//   - A count is lost with its last copy in memory.
//   - A crash loses the spent escrow that the node has neither reported nor stored.
//   - A member that is evicted or loses its disk takes the escrow that it has not reported with it.

// conservedKey is a subject with one conserved limit, and the callers' books of it.
type conservedKey struct {
	subject limiter.Subject
	limit   *limiter.Limit
	// admitted has the units that callers were granted, less those that an exception covers.
	admitted int64
	// lost is set once the count may have lost its last copy.
	lost bool
}

// spending is a call that a host has admitted from its escrow.
type spending struct {
	key   *conservedKey
	units int64
}

// escrowBook lists a host's spendings in order. The first reported of them have reached their owners,
// and the first stored have reached those or the disk.
type escrowBook struct {
	spendings        []spending
	reported, stored int
}

// forgiveFrom removes the spendings from index i on, which the cluster may never learn of.
func (b *escrowBook) forgiveFrom(i int) {
	for _, s := range b.spendings[i:] {
		s.key.admitted -= s.units
	}
	b.spendings = b.spendings[:i]
	b.stored = min(b.stored, i)
}

// noteAdmission enters a call that the node has admitted, and requires that its key is within the limit.
func (n *node) noteAdmission(k *conservedKey, units int64, source limiter.Source) {
	w := n.w
	if source == limiter.SourceShare {
		if n.expendable {
			return
		}
		w.count("admission from escrow")
		n.spendings = append(n.spendings, spending{k, units})
	} else {
		w.count("conserved admission by an owner")
	}

	k.admitted += units
	if k.admitted > k.limit.Count && !k.lost {
		w.failf("with %d units at %s, k%d has been admitted %d of %d", units, n.Name, k.subject.Hi, k.admitted, k.limit.Count)
	}
}

// excuseCrash applies the exceptions for a process that ends.
func (n *node) excuseCrash() {
	n.forgiveFrom(max(n.reported, n.stored))
	n.excuseLastCopies()
}

// excuseEviction applies the exceptions for a member that the cluster is going to give up.
func (h *host) excuseEviction() {
	h.forgiveFrom(h.reported)
	if h.node != nil {
		h.node.excuseLastCopies()
	}
}

// excuseLastCopies marks the keys as lost of which the node has a copy or a stray, and no other a complete copy.
func (n *node) excuseLastCopies() {
	for _, k := range n.w.conservedKeys {
		p := partitionOf(k.subject)
		held := n.inspector.Holding(p)
		if held.Copy.Role == ownership.None && !held.HasStray {
			continue
		}
		keepsCount := func(other *host) bool { return other != n.host && other.node.hasAllCounts(p) }
		if !slices.ContainsFunc(n.w.running(), keepsCount) {
			k.lost = true
		}
	}
}

// hasAllCounts reports whether the node has every confirmed count of a partition in memory, and is going to keep it.
func (n *node) hasAllCounts(p int) bool {
	latest := n.w.latest
	m := latest.Member(n.ID)
	if m == nil || m.Status > ownership.Leaving || n.expendable || n.dismissed[p] {
		return false
	}
	c := n.copies[p]
	isCurrent := c.Span == ownership.Span{Chain: latest.Chain, Since: m.Since}
	return c.Role != ownership.None && c.Gap == ownership.Complete && isCurrent
}

// judgeConserved requires that the owners of the recovered cluster have counted every admission, and
// reserve no escrow any more.
func (w *world) judgeConserved() {
	if !w.conserves || w.Err != nil {
		return
	}
	w.await("the whole of conserved limits", func() bool {
		w.evictLost()
		return w.settled() && w.delivered() && w.reservesNothing()
	})
	if w.Err != nil {
		return
	}

	for _, k := range w.conservedKeys {
		if k.lost {
			w.count("conserved key that lost its copies")
			continue
		}
		w.count("conserved key")
		if k.admitted == k.limit.Count {
			w.count("conserved key that was used up")
		}

		owner := w.running()[0].node.locate(partitionOf(k.subject))
		results := make([]limiter.Result, 1)
		if err := owner.table.Look(owner.Now(), k.call(limiter.Peek, 1), results); err != nil {
			w.failf("%s cannot read k%d: %w", owner.Name, k.subject.Hi, err)
		}
		if counted := k.limit.Count - results[0].Remaining; counted < k.admitted {
			w.failf("%s has counted %d units of k%d, of which %d were admitted", owner.Name, counted, k.subject.Hi, k.admitted)
		}
	}
}

// reservesNothing reports whether the owners would admit the whole limit of a new key. The cluster must have settled.
func (w *world) reservesNothing() bool {
	for p := range partitions {
		owner := w.running()[0].node.locate(p)
		d := owner.authority.Decide(p, ownership.Conserved, owner.clock())
		if d.Mode != ownership.Full || d.Part != ownership.Whole || d.Incomplete {
			return false
		}
	}
	return true
}
