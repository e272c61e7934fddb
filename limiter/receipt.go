package limiter

import (
	"slices"

	"github.com/murmurate/murmurate/internal/timing"
)

// ReceiptID identifies the charge of one request, so that it can be settled. The caller
// generates it from 128 random bits. The zero value means no receipt.
type ReceiptID struct{ Hi, Lo uint64 }

// ReceiptLife is how long a charge can be settled.
const ReceiptLife = timing.ReceiptLife // one hour

// maxOpenCharges bounds the open charges of a counter, because refunding one updates all later
// ones. Each also takes one entry of MaxKeys.
const maxOpenCharges = 1 << 12

// counterKey identifies a counter within a shard.
type counterKey struct {
	cellKey
	algorithm Algorithm
}

// openCharge is a charge of one counter that is not settled yet.
type openCharge struct {
	id    ReceiptID
	until int64 // Instant.Mono at which it stops being refundable
	cost  int64
	// position locates the charge in its counter. For a bucket it is a bucket state with
	// the debt of this charge and earlier ones. For a fixed or sliding window it is the
	// state after the charge. For a log it is a logPosition.
	position state
	// partial is set if position is only the part of a bucket's debt that a lowered limit
	// sees. It is not replicated.
	partial bool
	// account is that of the counter, which the charge can outlive. It is not replicated.
	account account
}

// logPosition is the position of an open charge in a sliding log.
type logPosition struct {
	at int64 // the Instant.Mono of the charge's entry
}

// logPositionOf interprets s as the position of a charge in a sliding log.
func logPositionOf(s state) logPosition { return logPosition{at: s.a} }

func (p logPosition) state() state { return state{a: p.at} }

// receiptStore tracks a shard's open charges and settled receipts.
type receiptStore struct {
	open    map[counterKey][]openCharge // in the order in which they were charged
	settled []*generation               // oldest first
}

// forSubject derives an ID that is specific to s, because one receipt can cover several
// subjects in the same shard.
func (id ReceiptID) forSubject(s Subject) ReceiptID {
	return ReceiptID{Hi: id.Hi ^ s.Hi, Lo: id.Lo ^ s.Lo}
}

func newReceiptStore() *receiptStore {
	return &receiptStore{open: make(map[counterKey][]openCharge)}
}

// indexOf returns the index of a receipt among a counter's open charges, or -1. b may be nil.
func (b *receiptStore) indexOf(counter counterKey, id ReceiptID) int {
	if b == nil {
		return -1
	}
	list := b.open[counter]
	for i := range list {
		if list[i].id == id {
			return i
		}
	}
	return -1
}

// set replaces a counter's open charges.
func (b *receiptStore) set(counter counterKey, list []openCharge) {
	if len(list) == 0 {
		delete(b.open, counter)
	} else {
		b.open[counter] = list
	}
}

// sweep removes expired open charges, and returns their number. It passes the account of each to uncount.
func (b *receiptStore) sweep(now int64, uncount func(account)) (freed int) {
	for counter, list := range b.open {
		kept := slices.DeleteFunc(list, func(o openCharge) bool {
			expired := o.until <= now
			if expired {
				uncount(o.account)
			}
			return expired
		})
		freed += len(list) - len(kept)
		b.set(counter, kept)
	}
	return freed
}

// empty reports whether b has no open charges or settled IDs.
func (b *receiptStore) empty() bool { return len(b.open) == 0 && len(b.settled) == 0 }
