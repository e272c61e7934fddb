package limiter

import (
	"cmp"
	"slices"
	"time"
)

// ReceiptID names the charge of one request, so that it can be settled. The
// asker makes it of 128 random bits. The zero value names none.
type ReceiptID struct{ Hi, Lo uint64 }

// ReceiptLife is how long a charge can be settled.
const ReceiptLife = time.Hour

// Bounds of what is kept of charges that can be settled. Each open charge and
// each settled id takes a place of the table's MaxKeys.
const (
	// settledMemory is how long a settled id is remembered, in ns: for as long
	// as its receipt is good, by the clocks of other nodes too.
	settledRetention = int64(ReceiptLife + time.Minute)
	// settledSpan is how long ids go to one generation, in ns, so that a shard
	// has at most eight of each origin to look into.
	generationSpan = int64(10 * time.Minute)
	// maxOpenCharges is how many may be open on one counter: giving one back
	// looks at those that came after it.
	maxOpenCharges = 1 << 12
)

// counterID names a counter of a shard.
type counterKey struct {
	slotKey
	algorithm Algorithm
}

// openCharge is a charge of one counter that is not settled yet.
type openCharge struct {
	id    ReceiptID
	until int64 // Instant.Mono from which nothing of it can be given back
	cost  int64
	// then says where the charge is. In a bucket it is the debt as it would be
	// without whatever was charged later: this charge and those ahead of it, in
	// the form of the bucket's own state. In a fixed window it is the state
	// after the charge, in a sliding one too, and a log has the time of its
	// entry in a.
	position state
	// partial is set if then is only the part of a bucket's debt that a lowered limit sees.
	// It is not replicated.
	partial bool
}

// generation is the ids that were settled within one span.
type generation struct {
	ends   int64                // Instant.Mono from which none of them need be remembered, a multiple of settledSpan
	ids    map[ReceiptID]uint64 // with the Lo of their subjects
	inline bool                 // they are of inline limits, and the others are of policies
}

// receiptBook is what one shard knows of charges that can be settled. Most
// shards have none, and no book.
type receiptStore struct {
	open    map[counterKey][]openCharge // in the order in which they were charged
	settled []generation                // oldest first
}

// about makes the id one for the part of the receipt that concerns subject: a
// receipt over several can have two of them in one shard.
func (id ReceiptID) forSubject(s Subject) ReceiptID { return ReceiptID{id.Hi ^ s.Hi, id.Lo ^ s.Lo} }

func newReceiptStore() *receiptStore {
	return &receiptStore{open: make(map[counterKey][]openCharge)}
}

// add remembers an open charge. It returns how many others went for it: the
// oldest, of which nothing can be given back or that are too many.
func (b *receiptStore) add(counter counterKey, o openCharge, now int64) (gone int) {
	list := b.open[counter]
	for gone < len(list) && (list[gone].until <= now || len(list)-gone >= maxOpenCharges) {
		gone++
	}
	b.open[counter] = append(list[gone:], o)
	return gone
}

// indexOf is the place of a charge in its counter's list, or -1.
func (b *receiptStore) indexOf(counter counterKey, id ReceiptID) int {
	list := b.open[counter]
	for i := range list {
		if list[i].id == id {
			return i
		}
	}
	return -1
}

// drop forgets a counter's open charge.
func (b *receiptStore) drop(counter counterKey, i int) {
	b.set(counter, slices.Delete(b.open[counter], i, i+1))
}

// keep leaves a counter with the given open charges.
func (b *receiptStore) set(counter counterKey, list []openCharge) {
	if len(list) == 0 {
		delete(b.open, counter)
	} else {
		b.open[counter] = list
	}
}

// isSettled reports whether the id is remembered as settled.
func (b *receiptStore) isSettled(id ReceiptID) bool {
	for i := range b.settled {
		if _, known := b.settled[i].ids[id]; known {
			return true
		}
	}
	return false
}

// settle remembers a settled id until c.ends, and less than a settledSpan longer.
func (b *receiptStore) settle(c settledCharge) {
	ends := -epochStart(-c.ends, generationSpan) // rounded up
	at := slices.IndexFunc(b.settled, func(g generation) bool { return g.ends == ends && g.inline == c.inline })
	if at < 0 {
		at, _ = slices.BinarySearchFunc(b.settled, ends, func(g generation, ends int64) int { return cmp.Compare(g.ends, ends) })
		b.settled = slices.Insert(b.settled, at, generation{ends, make(map[ReceiptID]uint64), c.inline})
	}
	b.settled[at].ids[c.id] = c.lo
}

// purgeInline forgets the settled ids of inline limits, and returns their number.
func (b *receiptStore) purgeInline() (freed int) {
	b.settled = slices.DeleteFunc(b.settled, func(g generation) bool {
		if g.inline {
			freed += len(g.ids)
		}
		return g.inline
	})
	return freed
}

// sweep forgets what nobody can settle any more, and returns how many places
// that frees.
func (b *receiptStore) sweep(now int64) (freed int) {
	for counter, list := range b.open {
		kept := slices.DeleteFunc(list, func(o openCharge) bool { return o.until <= now })
		freed += len(list) - len(kept)
		b.set(counter, kept)
	}
	for len(b.settled) > 0 && b.settled[0].ends <= now {
		freed += len(b.settled[0].ids)
		b.settled = b.settled[1:]
	}
	return freed
}

// empty reports whether the book can go.
func (b *receiptStore) empty() bool { return len(b.open) == 0 && len(b.settled) == 0 }
