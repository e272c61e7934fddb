package store

import (
	"sync/atomic"

	"github.com/murmurate/murmurate/cluster/replication"
)

// CheckpointOnlyWhile makes the checkpoints empty while wanted reports false, which removes their files.
// Call it between [Dir.LoadCheckpoint] and [Dir.KeepCheckpoint].
func (d *Dir) CheckpointOnlyWhile(wanted func() bool) {
	c := &conditionalCounters{Counters: d.checkpoints.counters, wanted: wanted}
	c.wasWanted.Store(true)
	d.checkpoints.counters = c
}

// conditionalCounters are Counters that seem to be empty while they are not wanted.
type conditionalCounters struct {
	Counters
	wanted func() bool
	// wasWanted is what wanted has reported to the last call of Unsaved.
	wasWanted atomic.Bool
}

func (c *conditionalCounters) Unsaved() bool {
	wanted := c.wanted()
	switched := c.wasWanted.Swap(wanted) != wanted
	changed := wanted && c.Counters.Unsaved()
	return switched || changed
}

func (c *conditionalCounters) Checkpoint(partition int) replication.Saved {
	if !c.wasWanted.Load() {
		return replication.Saved{Partition: partition}
	}
	return c.Counters.Checkpoint(partition)
}

func (c *conditionalCounters) UnmergedCounters(yield func(replication.Saved) bool) {
	if c.wasWanted.Load() {
		c.Counters.UnmergedCounters(yield)
	}
}
