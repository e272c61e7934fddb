package custody

import (
	"fmt"

	"github.com/murmurate/murmurate/cluster/internal/base"
)

// errDoubt is the ErrNotKept of a partition whose durable counters a member who is not
// there has on disk, or may have.
var errDoubt = fmt.Errorf("%w: a member that may have it on disk is unreachable", base.ErrNotKept)

// unheard lists the members that may have counters on disk, and have not told in this
// epoch which. The caller holds mu.
func (c *Custody) unheard() (ids []string) {
	for _, id := range c.view.Holders {
		if c.reports[id] == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// doubt notes that partitions are opened without having heard from all.
func (c *Custody) doubt(opened *partitions) {
	all := *opened
	if before := c.doubts.Load(); before != nil {
		for p := range all {
			all[p] = all[p] || before[p]
		}
	}
	c.doubts.Store(&all)
}

// doubtful reports whether a counter of the partition may be elsewhere, on disk or with a
// member that this node has not heard from.
func (c *Custody) doubtful(p int) bool {
	doubts := c.doubts.Load()
	return doubts != nil && doubts[p]
}
