package ledgersim

// startAlone starts an empty node that reaches no seed. It founds a cluster, admits usage of a customer,
// and then finds the others. No period ends meanwhile, because nobody could know that its rows are not final.
func (b *business) startAlone(c *customer) {
	if len(b.hosts) >= maxHosts {
		return
	}
	defer b.auditRows()

	// A merge keeps the higher of two limits, so both clusters must have the same.
	if !b.buyInCalm(c) {
		return
	}
	h := b.addHost(b.newName())
	h.side = int(h.ID)
	h.start()
	n := h.node
	b.newcomer = n
	n.update(n.bootstrap)
	b.await("a second cluster", func() bool { return n.soleOwner(partitionOf(c.key.subject)) == n })

	p := b.buyAt(n, c)
	b.await("a check of the new node", func() bool { return !p.isChecking() && n.share.Pending() == 0 })
	if p.isAtOwner() {
		b.count("usage at a node that has started alone")
	}
	h.moveTo(0)
	b.mend()
	b.newcomer = nil
}
