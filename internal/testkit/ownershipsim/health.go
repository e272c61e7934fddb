package ownershipsim

import (
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// Whole returns nil if calls of a class get the whole limit in every partition, from
// one owner, through each of the hosts. Without hosts it asks all that run.
func (w *World) Whole(class ownership.Class, via ...*Host) error {
	if len(via) == 0 {
		via = w.Running()
	}
	for partition := range w.Partitions {
		var owner *node
		for _, h := range via {
			at, d := h.node.route(partition, class)
			if room := d.Room(Limit, 0, 0); d.Mode != ownership.Full || room != Limit || d.UsedUpAt != 0 {
				return fmt.Errorf("class %d of partition %d through %s has mode %d at %s, with room for %d of %d",
					class, partition, h.Name, d.Mode, at.Name, room, Limit)
			}
			if owner != nil && owner != at {
				return fmt.Errorf("partition %d is decided by %s and by %s", partition, owner.Name, at.Name)
			}
			owner = at
		}
	}
	return nil
}

// Healed returns nil if the cluster has done all that it can without an operator.
// Available limits are whole. If a quorum of the voters runs or there are no disks, so are the others,
// and each partition has exactly an owner and a standby.
func (w *World) Healed() error {
	running := w.Running()
	if len(running) == 0 {
		return nil
	}
	if err := w.Whole(ownership.Available); err != nil || (w.Disks && !w.quorumRuns()) {
		return err
	}
	return w.complete()
}

// complete returns nil if all limits are whole, all running hosts are active voters or a mirror, and each
// partition has exactly an owner and a standby.
func (w *World) complete() error {
	running := w.Running()
	for _, class := range []ownership.Class{ownership.Conserved, ownership.Durable} {
		if err := w.Whole(class); err != nil {
			return err
		}
	}
	for partition := range w.Partitions {
		copies := 0
		for _, h := range running {
			e := &h.tables[ownership.Primary][partition]
			if e.copyHeader != nil {
				copies++
			}
			if e.strayHeader != nil || h.node.pending[partition] != (counters{}) || h.node.authority.Config(ownership.Provisional) != nil {
				return fmt.Errorf("%s has not handed in its counters of partition %d", h.Name, partition)
			}
		}
		if want := min(2, len(running)); copies != want {
			return fmt.Errorf("partition %d has %d copies, want %d", partition, copies, want)
		}
	}
	for _, h := range running {
		m := h.node.authority.Config(ownership.Primary).Member(h.ID)
		if m != nil && m.Mirror && m.Escrow == 0 && w.storesDurable() {
			continue
		}
		if m == nil || m.Process != h.Process || m.Status != ownership.Active || m.Escrow < ownership.Whole/ownership.Fraction(len(running)) {
			return fmt.Errorf("%s is not an active voter with an equal escrow: %+v", h.Name, m)
		}
	}
	return nil
}

// quorumRuns reports whether the configuration of some running node has a
// running quorum. A voter that has followed a forced eviction does not count.
func (w *World) quorumRuns() bool {
	for _, h := range w.Running() {
		var voters, running []string
		c := h.node.authority.Config(ownership.Primary)
		for _, m := range c.Members {
			if m.Status == ownership.Active || m.Status == ownership.Leaving {
				voters = append(voters, m.Name)
				if n := w.host(m.ID).node; n != nil && n.authority.Config(ownership.Primary).Chain.Rank <= c.Chain.Rank {
					running = append(running, m.Name)
				}
			}
		}
		if n := len(running); 2*n > len(voters) || (n > 0 && 2*n == len(voters) && slices.Min(running) == slices.Min(voters)) {
			return true
		}
	}
	return false
}
