package custody

import (
	"crypto/rand"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Where a batch of partitions is closed: those in it answer nobody until it has
// come.
const (
	batchBytes = 32 << 10
	batchTime  = 500 * time.Microsecond
)

// batchID names a batch, so that one that comes twice is taken once.
type batchID [16]byte

// batch is partitions that one member is brought at one time.
type batch struct {
	parcel
	acted   []int // those that this node has for a lost owner, or only a copy of
	encoded []byte
	frozen  time.Time // since when its partitions answer nobody
}

// pack withdraws some of the member's partitions that are here, or copies of such, nil
// if there are none. The caller holds mu.
func (c *Custody) pack(to string) *batch {
	now := c.clock.Now()
	b, size := c.newBatch(), 0
	for p := range ring.Partitions {
		if !c.table.Has(p) && (c.moving[p] != "" || !c.has(p)) || c.keeperOf(p) != to {
			continue
		}
		kind := parcelBatch
		if c.onlyCopied(p) {
			kind = parcelReturn
		}
		if len(b.partitions) == 0 {
			b.kind, b.frozen = kind, time.Now() // the search for the first has held up none
		} else if b.kind != kind {
			continue // in the next one
		}
		b.marked[p] = c.doubtful(p)
		if !c.table.Has(p) || c.guard.actsFor(p) {
			b.acted = append(b.acted, p)
		}
		b.stamp(p, c.guard.generationOf(p))
		state := c.withdraw(now, p)
		c.moving[p] = to
		b.add(p, state, c.keptOf(p))
		if size += len(state); size >= batchBytes || time.Since(b.frozen) >= batchTime {
			break
		}
	}
	if len(b.durable) > 0 {
		c.handed[b.id] = b.durable
	}
	return b.sealed()
}

// onlyCopied reports whether all that is here of a partition is the copy that its owner
// needs.
func (c *Custody) onlyCopied(p int) bool {
	_, found := c.remains[p]
	return !found && !c.table.Has(p)
}

// withdraw takes out a partition that is here, or the copy that its owner needs.
func (c *Custody) withdraw(now limiter.Instant, p int) []byte {
	if !c.onlyCopied(p) {
		delete(c.remains, p)
		state := c.table.Withdraw(now, p)
		if c.guard != nil {
			c.guard.retire(p)
			c.guard.hold(p, 0)
		}
		return state
	}
	return c.guard.drop(p)
}

func (c *Custody) newBatch() *batch {
	b := &batch{parcel: parcel{kind: parcelBatch, epoch: c.view.Epoch}}
	_, _ = rand.Read(b.id[:]) // never fails
	return b
}

func (b *batch) add(partition int, state []byte, durable []limiter.CounterID) {
	b.partitions = append(b.partitions, partition)
	b.states = append(b.states, state)
	b.durable = append(b.durable, durable...)
}

// sealed is b ready to go, or nil if it is empty.
func (b *batch) sealed() *batch {
	if len(b.partitions) == 0 {
		return nil
	}
	b.encoded = b.encode()
	return b
}

// arrived ends the way of a batch that has come.
func (c *Custody) arrived(b *batch, by *courier) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endWay(b, by)
}

// endWay notes that a batch is not on its way any more. Other couriers have passed over its
// partitions meanwhile: what is here of those, be it a copy, may be for them. The caller
// holds mu.
func (c *Custody) endWay(b *batch, by *courier) {
	for _, p := range b.partitions {
		delete(c.moving, p)
		if k := c.couriers[c.keeperOf(p)]; k != nil && k != by && c.has(p) { // by goes on in its own time
			base.Signal(k.wake)
		}
	}
	c.notify()
}

// restore puts a batch back that has not come to a member.
func (c *Custody) restore(b *batch, by *courier) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.handed, b.id)
	c.guard.act(b.acted)
	now := c.clock.Now()
	for i, p := range b.partitions {
		if err := c.table.Deposit(now, p, b.states[i]); err != nil {
			c.log.Error("counters that could not be handed over are lost", "partition", p, "error", err)
		}
		c.guard.merged(p, b.generations[p])
	}
	c.endWay(b, by)
}

// take takes over a batch, if this node is to have all that is in it and can decide by
// the whole limit: until then whoever has it can. The caller holds mu.
func (c *Custody) take(from string, b *parcel) byte {
	for _, p := range b.partitions {
		switch owns := c.ownerOf(p) == c.view.Self; {
		case owns && c.guard != nil && !c.guard.governs():
			return answerOtherEpoch
		case !owns && c.keeperOf(p) != c.view.Self: // the two do not agree on who is lost
			return answerOtherEpoch
		}
	}
	c.guard.act(b.partitions)
	now := c.clock.Now()
	for i, p := range b.partitions {
		had := c.table.Has(p)
		if err := c.table.Deposit(now, p, b.states[i]); err != nil {
			c.log.Error("counters that a member has handed over cannot be read", "member", from, "partition", p, "error", err)
			c.table.Open(p)
		}
		delete(c.reports[from], p)
		if b.kind == parcelReturn && !had && c.ownerOf(p) == c.view.Self {
			c.shelve(p)
		}
		c.guard.merged(p, b.generations[p])
	}
	if b.marked != (partitions{}) {
		c.doubt(&b.marked)
	}
	c.taken[from] = b.id
	c.keep(from, b)
	c.claim(time.Now())
	return answerTaken
}
