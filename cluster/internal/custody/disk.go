package custody

import (
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Durable counters are on the disk of whoever has them. When they get another
// holder they go with their partition; the new one writes them down, and says so,
// and then the old one takes them off its own disk. Whatever crashes meanwhile,
// one of the two has them.
//
// A node that finds counters on its disk which are another's by now has them to
// bring like any other. Of two words on one window the higher counts.
//
// A partition that was opened while somebody was not there to say what he has may
// have durable counters on his disk. Those are not decided until he has told, or has
// lost his place.

// diskPatience is how long a new holder waits for its disk.
const diskPatience = 10 * time.Second

// Remains says that the table has counters of these partitions from the last run
// of this node. It is called before the first Follow.
func (c *Custody) Remains(partitions []int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range partitions {
		c.remains[p] = struct{}{}
	}
}

// Keeps reports whether this node has durable counters on its disk that, for all it
// knows, no other node has.
func (c *Custody) Keeps() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.handed) > 0 {
		return true
	}
	for p := range ring.Partitions {
		if c.has(p) && len(c.keptOf(p)) > 0 {
			return true
		}
	}
	return false
}

// keptOf lists the durable counters of a partition that are on this node's disk.
func (c *Custody) keptOf(p int) []limiter.CounterID {
	if c.journal == nil {
		return nil
	}
	return c.journal.In(p)
}

// keep writes the durable counters of a batch down, and then tells who brought
// it. The caller holds mu.
func (c *Custody) keep(from string, b *parcel) {
	if len(b.durable) == 0 || c.journal == nil {
		return
	}
	var all []base.Kept
	for _, id := range b.durable {
		if journal, ok := c.journal.(history); ok {
			journal.Rewind(id, c.table)
		}
		if w := c.table.Window(id); w.Used > 0 {
			if kept := c.journal.Keep(id, w, 0); kept != nil {
				all = append(all, kept)
			}
		}
	}
	done := parcel{kind: parcelKept, epoch: b.epoch, id: b.id}
	c.running.Go(func() {
		for _, kept := range all {
			if err := kept(diskPatience); err != nil {
				c.log.Warn("durable counters that were handed over stay on the disk of their last owner", "member", from, "error", err)
				return
			}
		}
		for began := time.Now(); !c.tell(from, done.encode()) && time.Since(began) < diskPatience; {
			select {
			case <-c.ending:
				return
			case <-time.After(againLater):
			}
		}
	})
}

// tell brings a member a parcel, and reports whether it was taken.
func (c *Custody) tell(id string, parcel []byte) bool {
	c.mu.Lock()
	peer := c.view.Sessions[id]
	c.mu.Unlock()
	if peer == nil {
		return false
	}
	return posted(peer, time.Now().Add(parcelDeadline), parcel) == answerTaken
}

// release takes the counters of a batch off this node's disk, which another one
// has on its own, but for those that are back meanwhile. It may come before the
// batch is known to have arrived. The caller holds mu.
func (c *Custody) release(id batchID) {
	var gone []limiter.CounterID
	for _, counter := range c.handed[id] {
		if !c.table.Has(ring.Partition(counter.Subject.Point())) {
			gone = append(gone, counter)
		}
	}
	delete(c.handed, id)
	if len(gone) > 0 {
		c.journal.Forget(gone)
	}
	c.notify()
}
