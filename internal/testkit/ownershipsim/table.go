package ownershipsim

import "github.com/murmurate/murmurate/cluster/ownership"

// The keys of each partition. No window ever ends.
const (
	// countedKey and durableKey have a limit that is never reached.
	countedKey = iota
	durableKey
	// Runs move on through several keys of the other classes, as each is used up.
	firstConservedKey
	firstAvailableKey = firstConservedKey + keysPerClass
	// A light user makes lightCalls calls on an available key whose limit is lightLimit.
	firstLightKey = firstAvailableKey + keysPerClass
	keys          = firstLightKey + keysPerClass

	lightCalls = 3
	lightLimit = 5

	keysPerClass = 4
	// Limit is the limit of those keys.
	Limit = 120
)

func classOf(key int) ownership.Class {
	switch {
	case key == durableKey:
		return ownership.Durable
	case key >= firstConservedKey && key < firstAvailableKey:
		return ownership.Conserved
	}
	return ownership.Available
}

func limitOf(key int) int64 {
	if key < firstConservedKey {
		return 1 << 40
	}
	if key >= firstLightKey {
		return lightLimit
	}
	return Limit
}

type counters [keys]int64

func (c *counters) merge(other counters) {
	for key := range c {
		c[key] = max(c[key], other[key])
	}
}

// table is one scope's counters, by partition.
type table []entry

type entry struct {
	copy, stray counters
	// The headers are nil if there is no copy or no stray.
	copyHeader  *ownership.Copy
	strayHeader *ownership.Stray
}

func (e *entry) loseMemory(hasDisk bool) {
	if !hasDisk {
		*e = entry{}
	}
	e.copy = counters{durableKey: e.copy[durableKey]}
	e.stray = counters{durableKey: e.stray[durableKey]}
}

// apply carries out op. attached came with the event.
func (h *Host) apply(op ownership.Op, attached *counters) {
	e := &h.tables[op.Scope][op.Partition]
	switch op.Kind {
	case ownership.OpOpen:
		e.copy = e.stray
		e.copyHeader = &op.Copy
	case ownership.OpInstall:
		e.copy = *attached
		e.copyHeader = &op.Copy
	case ownership.OpMerge:
		e.copy.merge(*attached)
	case ownership.OpLabel:
		e.copyHeader = &op.Copy
	case ownership.OpDemote:
		e.stray.merge(e.copy)
		e.strayHeader = &op.Stray
		fallthrough
	case ownership.OpDrop:
		e.copy = counters{}
		e.copyHeader = nil
	case ownership.OpDiscard:
		e.stray = counters{}
		e.strayHeader = nil
	case ownership.OpImport:
		from := &h.tables[1-op.Scope][op.Partition]
		e.stray.merge(from.copy)
		e.stray.merge(from.stray)
		e.strayHeader = &op.Stray
		if op.Scope == ownership.Primary {
			*from = entry{}
		}
	}
}

// disk returns what a new process finds, or nil without a disk.
func (h *Host) disk() *ownership.Disk {
	if !h.Disk {
		return nil
	}
	d := &ownership.Disk{State: h.state}
	for _, e := range h.tables[ownership.Primary] {
		if e.copyHeader != nil {
			d.Copies = append(d.Copies, *e.copyHeader)
		}
	}
	return d
}

func (h *Host) strays() (strays []ownership.Stray) {
	for _, e := range h.tables[ownership.Primary] {
		if e.strayHeader != nil {
			strays = append(strays, *e.strayHeader)
		}
	}
	return strays
}
