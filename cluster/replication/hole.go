package replication

import (
	"math"
	"sync/atomic"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// A merge keeps the higher count, so a checkpoint must never be merged into a copy that has gone on from
// it: that would undo the resets and refunds since. Each copy therefore knows for which time it lacks the
// ordinary counts, and takes only a checkpoint from that time. Even then, it takes nothing for the keys
// that it has lowered.

// hole says what a copy lacks. It travels with the copy. The zero value lacks nothing.
type hole struct {
	// The copy lacks what was counted between From and To, which are of Instant.Wall. From is 0 if the
	// copy began empty.
	From, To int64
	// Lowered has the words of the copy's loweredKeys.
	Lowered [loweredWords]uint64
}

// codeHole describes a last field, which is absent if it is nil. Release 0.7 ignores it, and sends none.
func codeHole(c *coder, h **hole) {
	if c.reading && len(c.in.Rest) > 0 {
		*h = new(hole)
	}
	if *h == nil {
		return
	}
	number(c, &(*h).From)
	number(c, &(*h).To)
	for i := range (*h).Lowered {
		number(c, &(*h).Lowered[i])
	}
}

const loweredWords = 4

// loweredKeys is a Bloom filter of the keys of one partition whose counters may have been lowered. A false
// positive only keeps a key's checkpoint from being used. Checks add to it without the lock.
type loweredKeys struct {
	words [loweredWords]atomic.Uint64
	// unsent is set if the replicas have yet to hear of a change to the filter or the hole.
	unsent atomic.Bool
}

// bit returns the place of a key. It is hashed again, because Lo also chooses the partition.
func (k *loweredKeys) bit(lo uint64) (word *atomic.Uint64, mask uint64) {
	place := (lo * 0x9e3779b97f4a7c15) >> 56
	return &k.words[place/64], 1 << (place % 64)
}

func (k *loweredKeys) has(lo uint64) bool {
	word, mask := k.bit(lo)
	return word.Load()&mask != 0
}

func (k *loweredKeys) add(lo uint64) {
	if word, mask := k.bit(lo); word.Load()&mask == 0 {
		word.Or(mask)
		k.unsent.Store(true)
	}
}

func (k *loweredKeys) addAll() {
	for i := range k.words {
		k.words[i].Store(math.MaxUint64)
	}
	k.unsent.Store(true)
}

// lineage is what a node knows of the history of its counters of one partition, in the primary scope.
type lineage struct {
	// from and to are those of the copy's hole.
	from, to int64
	lowered  loweredKeys
	// restored is set while the copy has nothing but this node's checkpoint. It ends when the node becomes
	// the owner or gets a snapshot.
	restored bool
	// wholeStray is set if the stray has been a complete copy, which no checkpoint can add to.
	wholeStray bool
	// currentAt is the latest Instant.Wall at which a checkpoint has found the copy up to date.
	currentAt int64
	// operations counts those of the machine on the partition.
	operations uint64
}

// lacks reports whether the copy lacks counts of a checkpoint that goes up to the given time.
func (l *lineage) lacks(through int64) bool { return l.from < through && through <= l.to }

// noteMerged records that the owner has merged a checkpoint that goes up to the given time.
func (l *lineage) noteMerged(through int64) {
	l.from = max(l.from, through)
	l.lowered.unsent.Store(true)
}

// hole returns the copy's hole for a peer, or nil if it is the zero value.
func (l *lineage) hole() *hole {
	h := hole{From: l.from, To: l.to}
	for i := range h.Lowered {
		h.Lowered[i] = l.lowered.words[i].Load()
	}
	if h == (hole{}) {
		return nil
	}
	return new(h)
}

// replaceHole gives the copy the hole h, which may be nil.
func (l *lineage) replaceHole(h *hole) {
	if h == nil {
		h = new(hole)
	}
	l.from = h.From
	l.to = h.To
	for i, word := range h.Lowered {
		l.lowered.words[i].Store(word)
	}
}

// changedHole returns the hole if the replicas have yet to hear of a change, and otherwise nil.
func (l *lineage) changedHole() *hole {
	if !l.lowered.unsent.Load() {
		return nil
	}
	l.lowered.unsent.Store(false)
	return l.hole()
}

// narrowHole applies the owner's changedHole, which may be nil, to a replica.
func (l *lineage) narrowHole(h *hole) {
	if h == nil {
		return
	}
	l.from = max(l.from, h.From)
	for i, word := range h.Lowered {
		l.lowered.words[i].Or(word)
	}
}

// strayHole returns the hole to send with the stray. Its receiver asks only whether there is one.
func (l *lineage) strayHole(now limiter.Instant) *hole {
	if l.wholeStray {
		return nil
	}
	return &hole{To: now.Wall}
}

// follow records an operation in the primary scope. before is the copy's previous header, and counters
// are nil if none were attached.
func (l *lineage) follow(now limiter.Instant, op ownership.Op, before ownership.Copy, counters *payload) {
	l.operations++
	switch op.Kind {
	case ownership.OpOpen:
		l.replaceHole(&hole{To: now.Wall})
		if l.wholeStray { // the copy starts from it
			l.to = 0
		}
	case ownership.OpInstall:
		l.replaceHole(counters.Hole)
	case ownership.OpLabel:
		if l.restored {
			l.to = now.Wall // the copy has got no change since the start
		}
	case ownership.OpMerge:
		whole := l.wholeStray
		if counters != nil {
			whole = counters.Hole == nil
		}
		if whole {
			l.to = 0
		}
	case ownership.OpDemote:
		l.wholeStray = l.wholeStray || before.Gap == ownership.Complete
	case ownership.OpDiscard:
		l.wholeStray = false
		return
	case ownership.OpImport:
		return
	case ownership.OpDrop:
		l.currentAt = 0
	}
	l.restored = false
}

// DeclineCheckpoints keeps checkpoints from adding to the copies that this node has now. It is called
// before counters are deleted without naming their keys.
func (d *Driver) DeclineCheckpoints() {
	for p := range d.holdings.lineages {
		d.holdings.lineages[p].lowered.addAll()
	}
}
