package journal

import "github.com/murmurate/murmurate/internal/invariants"

// checkInvariantsLocked checks one mark. There can be millions, so each is checked when it is used.
func (c *Counters) checkInvariantsLocked(m *mark) {
	invariants.Check(m.pending == noTarget || len(c.next.counters) > 0, "mark: a pending value has a batch")
	invariants.Check(m.writing == noTarget || c.writing != nil, "mark: a value that is being written has a batch")
	invariants.Check(m.inherited || !m.restored, "mark: a restored window is inherited")
}

// checkInvariants checks the partition that has just changed.
func (m *marks) checkInvariants(partition int) {
	invariants.Check(m.count >= len(m.parts), "marks: count includes every partition")
	invariants.Check(m.count == 0 || len(m.parts) > 0, "marks: count is 0 without partitions")

	part := m.parts[partition]
	if part == nil {
		return
	}
	invariants.Check(len(part.index) > 0, "marks: no partition is empty")
	invariants.Check(len(part.index)+len(part.free) == len(part.slots), "marks: each slot is in use or free")
}
