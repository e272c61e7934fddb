package limiter

import (
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

// A table remembers settled receipts, so that a repeated settlement does not charge its extra cost
// again. They have a budget of their own, in bytes. A repeat never refunds twice, even if its
// receipt is forgotten, because a refund needs the open charge.
const (
	// settledRetention is how long a settled ID is remembered, in ns: the life of a receipt
	// plus a margin for other nodes' clocks.
	settledRetention = int64(timing.RememberReceipt)
	// generationSpan is the interval that one generation covers, in ns.
	generationSpan = int64(10 * time.Minute)

	// The budget is settledBytesPerKey for each entry of MaxKeys, within these bounds.
	settledBytesPerKey = 176
	minSettledBytes    = 4 << 20
	maxSettledBytes    = 256 << 20

	// digestBytes is the size of a digest, which is all that a table keeps of a settled receipt.
	digestBytes = 12

	// maxGenerationBytes divides a flood into generations, so that its oldest receipts can be found.
	maxGenerationBytes = digestBytes << 16
	// maxPackedDigests is how many digests of one key an encoded state has at most: about 4 MB.
	maxPackedDigests = 1 << 17
	// A shard may use shardToFreeRatio times as much as is left of the budget. So the largest
	// shard reaches its bound first, while the others still find room.
	shardToFreeRatio = 16
)

// generation is a set of settled receipts that expire together.
type generation struct {
	ends    int64 // expiry as Instant.Mono, a multiple of generationSpan
	digests digestSet
	inline  bool // the limits have OriginInline rather than OriginPolicy
}

func (g *generation) bytes() int { return g.digests.len * digestBytes }

// discard forgets the receipts of the subjects that match selects, and returns the bytes that this frees.
func (g *generation) discard(match func(lo uint64) bool) (freed int) {
	before := g.bytes()
	g.digests.discard(match)
	return before - g.bytes()
}

// isSettled reports whether the call's receipt is remembered as settled.
func (s *shard) isSettled(call *Call) bool {
	return s.receipts != nil && s.receipts.hasSettled(call.Receipt.forSubject(call.Subject), call.Subject.Lo)
}

func (b *receiptStore) hasSettled(id ReceiptID, lo uint64) bool {
	d := digestOf(id, lo)
	return slices.ContainsFunc(b.settled, func(g *generation) bool { return g.digests.contains(d) })
}

// addSettled remembers a receipt that the shard does not have yet.
func (s *shard) addSettled(c settledCharge) {
	if s.hasTooManySettled() {
		s.shedSettled()
	}

	g := s.receipts.generationFor(c)
	g.digests.add(digestOf(c.id, c.lo))
	s.budget.settled.add(digestBytes)
	s.changes.addSettled(c)
}

// generationFor returns a generation with room that ends at c.ends, rounded up.
func (b *receiptStore) generationFor(c settledCharge) *generation {
	ends := -epochStart(-c.ends, generationSpan) // epochStart rounds down, so this rounds up

	// The generations are sorted by their ends, and a new receipt usually belongs in the last.
	at := len(b.settled)
	for at > 0 && b.settled[at-1].ends > ends {
		at--
	}

	// Only the newest generation of the same origin is filled, so that the order stays that of age.
	for _, g := range slices.Backward(b.settled[:at]) {
		if g.inline != c.inline {
			continue
		}
		if g.ends == ends && g.bytes() < maxGenerationBytes {
			return g
		}
		break
	}

	g := &generation{ends: ends, inline: c.inline}
	b.settled = slices.Insert(b.settled, at, g)
	return g
}

// hasTooManySettled reports whether the shard must forget settled receipts before it adds one.
func (s *shard) hasTooManySettled() bool {
	var own int64
	for _, g := range s.receipts.settled {
		own += int64(g.bytes())
	}
	free := s.budget.settled.limit - s.budget.settled.used.Load()
	return own > max(shardToFreeRatio*free, s.budget.shardSettled)
}

// shedSettled forgets the oldest receipts of the keys that have the most.
func (s *shard) shedSettled() {
	counts := make(map[keyPrefix]int)
	for _, g := range s.receipts.settled {
		for key, run := range g.digests.runs {
			counts[key] += len(run)
		}
	}

	// A flood on one key must not cost the other keys their protection against repeats.
	most := slices.Max(slices.Collect(maps.Values(counts)))
	isBusy := func(lo uint64) bool { return counts[prefixOf(lo)] > most/2 }
	for _, g := range s.receipts.settled {
		freed := g.discard(isBusy)
		if freed > 0 {
			s.budget.settled.release(freed)
			break
		}
	}
	s.dropGenerations(func(g *generation) bool { return g.bytes() == 0 })
}

// discardSettled forgets the settled receipts of the subjects that match selects.
func (s *shard) discardSettled(match func(lo uint64) bool) {
	for _, g := range s.receipts.settled {
		freed := g.discard(match)
		s.budget.settled.release(freed)
	}
	s.dropGenerations(func(g *generation) bool { return g.bytes() == 0 })
}

// dropGenerations removes the selected generations, and returns their bytes to the budget.
func (s *shard) dropGenerations(selects func(*generation) bool) {
	s.receipts.settled = slices.DeleteFunc(s.receipts.settled, func(g *generation) bool {
		if !selects(g) {
			return false
		}
		s.budget.settled.release(g.bytes())
		return true
	})
}

// packSettled adds the settled receipts of the subjects that match selects to p. Of a key with too
// many to send, it takes the newest.
func (s *shard) packSettled(now Instant, match func(lo uint64) bool, p *snapshot) {
	packed := make(map[keyPrefix]int)
	for _, g := range slices.Backward(s.receipts.settled) {
		if g.ends <= now.Mono {
			break
		}
		for key, run := range g.digests.runs {
			if !match(key.lo()) || packed[key]+len(run) > maxPackedDigests {
				continue
			}
			packed[key] += len(run)
			for _, d := range run {
				id := ReceiptID{Hi: digestMarker, Lo: d.hash()}
				p.settled = append(p.settled, settledCharge{id: id, lo: key.lo(), ends: g.ends, inline: g.inline})
			}
		}
	}
	slices.Reverse(p.settled) // the receiver expects the oldest first
}
