package custody

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/ring"
)

const (
	// reportPatience is how long an owner waits for the report of a member within
	// reach.
	reportPatience = 2 * time.Second
	// lostPatience is the same for one out of reach: its session may only not be
	// up yet.
	lostPatience = 500 * time.Millisecond
	// watchEvery spaces the looks of an owner that lacks partitions.
	watchEvery = 10 * time.Millisecond
)

// Receive takes in what a member brings, and returns the answer. It does not
// block.
func (c *Custody) Receive(from string, b []byte) (answer []byte) {
	p, ok := decodeParcel(b)
	if !ok {
		return []byte{answerMalformed}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	brings := p.kind == parcelBatch || p.kind == parcelReturn
	switch {
	case p.kind == parcelKept:
		c.release(p.id)
		return []byte{answerTaken}
	case brings && c.taken[from] == p.id:
		return []byte{answerTaken} // it came before, and the answer was lost
	case c.closed || c.view == nil || c.view.Epoch != p.epoch:
		return []byte{answerOtherEpoch}
	case brings:
		return []byte{c.take(from, &p)}
	case p.kind != parcelReport:
		return c.guard.receive(from, &p)
	}
	has := make(map[int]struct{}, len(p.partitions))
	for _, partition := range p.partitions {
		has[partition] = struct{}{}
	}
	if c.reports[from] = has; len(has) == 0 && !slices.Contains(c.view.Holders, from) {
		// Nobody waits for it, and clients come and go without a new epoch to clear it.
		delete(c.reports, from)
		delete(c.lost, from)
	}
	c.guard.briefed(from, &p)
	c.claim(time.Now())
	return []byte{answerTaken}
}

// claim opens those of this node's partitions that nobody has: all that could
// have them have told in this epoch that they have not.
//
// That is enough, because a partition is taken over only while both sides are in
// one epoch, and by its owner. So a member that has told that it has not got one
// cannot come by it before the epoch ends, and one that is on its way counts as
// its sender's until it has come. The caller holds mu.
func (c *Custody) claim(now time.Time) {
	self := c.view.Ring.Index(c.view.Self)
	held, waits := c.held(now), c.waits(now) || c.guard != nil && c.guard.renewing
	unheard := len(c.unheard()) > 0
	var opened partitions
	c.missing = 0
	for p := range ring.Partitions {
		switch {
		case c.table.Has(p):
			c.kept[p] = false // somebody has brought it
			if c.guard != nil && c.guard.orphans[p] && c.view.Ring.Owner(p) == self {
				c.guard.adopt(p) // or that copy would follow it some day, out of date
			}
		case self < 0 || c.view.Ring.Owner(p) != self:
			if c.kept[p] { // it is another's by now, who is brought what is here of it
				c.kept[p], c.remains[p] = false, struct{}{}
			}
		case waits || held[p] || c.moving[p] != "":
			c.missing++
		default:
			if c.guard == nil || !c.guard.recover(p) {
				c.table.Open(p)
				c.guard.merged(p, 0)
			}
			delete(c.remains, p)
			opened[p] = !c.kept[p]
			c.kept[p] = false
		}
	}
	switch {
	case !unheard && c.missing == 0:
		c.doubts.Store(nil)
	case unheard && opened != partitions{}:
		c.doubt(&opened)
	}
	c.watch()
	c.notify()
}

// shelve closes one of this node's partitions, with what is in it, until it is claimed:
// until it is clear that nobody else has it.
func (c *Custody) shelve(p int) {
	c.table.Close(p)
	c.kept[p] = true
}

// waits reports whether somebody who may have partitions of this node has not
// told yet.
func (c *Custody) waits(now time.Time) bool {
	for _, id := range c.view.Holders {
		patience := lostPatience
		if c.view.Reaches(id) {
			patience = reportPatience
		}
		if c.reports[id] == nil && now.Sub(c.since) < patience {
			return true
		}
	}
	return false
}

// held marks the partitions that members are about to bring. If one of them is lost,
// whoever has copies of its counters brings those, unless this node has them itself.
func (c *Custody) held(now time.Time) *partitions {
	held := new(partitions)
	for id, has := range c.reports {
		if c.view.Reaches(id) {
			delete(c.lost, id)
		} else if _, known := c.lost[id]; !known {
			c.lost[id] = now
		}
		lost, isLost := c.lost[id]
		for p := range has {
			patience := lostPatience
			if c.guard.hasCopy(p, id) {
				patience = comesWithin
			}
			held[p] = held[p] || !isLost || now.Sub(lost) < patience
		}
	}
	return held
}

// watch looks again and again while partitions are missing, because those that
// they are expected from may be lost. The caller holds mu.
func (c *Custody) watch() {
	if c.missing == 0 || c.watching || c.closed {
		return
	}
	c.watching = true
	c.running.Go(func() {
		tick := time.NewTicker(watchEvery)
		defer tick.Stop()
		for {
			select {
			case <-c.ending:
				return
			case now := <-tick.C:
				if c.look(now) {
					return
				}
			}
		}
	})
}

// look claims what it can, and reports whether nothing is missing any more.
func (c *Custody) look(now time.Time) (whole bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.claim(now)
	c.watching = c.missing > 0
	return !c.watching
}
