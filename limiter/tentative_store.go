package limiter

import (
	"slices"
	"time"
)

// maxTentative bounds the records of a shard. Beyond it, requests use holds.
const maxTentative = 1 << 15

// closedFor is how long, in ns, a shard refuses new tentative charges after a call has begun to
// wait for the existing ones to become final. It is longer than that call sleeps between attempts.
const closedFor = int64(50 * time.Millisecond)

// tentativeCharge is a tentative call's charge of one counter. Its id is the call's TentativeID, and
// its cost is 0 once it is taken back.
type tentativeCharge struct {
	counter counterKey
	openCharge
}

// tentativeStore has a shard's recent tentative charges.
//
// Invariant: it has fewer than maxTentative+MaxCharges charges. A call is accepted only below
// maxTentative, and then adds one charge for each of its limits.
type tentativeStore struct {
	charges []tentativeCharge // oldest first
	// closedUntil is the Instant.Mono before which new charges are refused; see [Table.MayYetFit].
	closedUntil int64
}

// dropFinal forgets the charges whose Lapse has passed. It starts with the oldest, and stops at
// the first that may still be taken back.
func (b *tentativeStore) dropFinal(now Instant) {
	final := 0
	for final < len(b.charges) && b.charges[final].until <= now.Mono {
		final++
	}

	// Moving the other charges to the front lets later appends reuse the array. That is worth
	// the copy only if it frees a good part of the array.
	if final >= len(b.charges)/4 {
		b.charges = slices.Delete(b.charges, 0, final)
	} else {
		b.charges = b.charges[final:]
	}
}

// dropUpTo forgets the charges that their router has declared final; see [Call.FinalUpTo].
func (b *tentativeStore) dropUpTo(final TentativeID) {
	b.charges = slices.DeleteFunc(b.charges, func(t tentativeCharge) bool {
		return t.id.Hi == final.Hi && t.id.Lo <= final.Lo
	})
}

// all returns the records, some of which may be final. Like reset and units, it accepts a nil store.
func (b *tentativeStore) all() []tentativeCharge {
	if b == nil {
		return nil
	}
	return b.charges
}

// reset sets the cost of a counter's tentative charges to 0, so that taking them back
// after a Reset does not remove the units of later calls.
func (b *tentativeStore) reset(counter counterKey) {
	records := b.all()
	for i := range records {
		if records[i].counter == counter {
			records[i].cost = 0
		}
	}
}

// units returns the units of a counter that may still be taken back.
func (b *tentativeStore) units(now Instant, counter counterKey) (units int64) {
	records := b.all()
	for i := range records {
		if t := &records[i]; t.counter == counter && t.until > now.Mono {
			units += t.cost
		}
	}
	return units
}

// markContended marks a denial as Contended if c might fit without the tentative and the held units.
func (b *tentativeStore) markContended(now Instant, subject Subject, c *Charge, held int64, r *Result) {
	b.dropFinal(now)
	units := b.units(now, c.counterOf(subject))
	if units <= 0 || r.RetryAfter == Never {
		return
	}
	if r.Remaining+units+held >= c.unitsToHold() {
		r.Contended = true
	}
}
