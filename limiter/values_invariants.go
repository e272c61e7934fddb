package limiter

import "github.com/murmurate/murmurate/internal/invariants"

// checkInvariants checks the store's size, and a key that has just been written or removed.
func (b *valueStore) checkInvariants(key Subject) {
	invariants.Check(0 < len(b.byKey) && len(b.byKey) <= b.peak, "valueStore: it has from 1 to peak keys")

	r := b.byKey[key]
	invariants.Check(r == nil || r.end != 0, "valueStore: every record has an end")

	isLarge := r != nil && r.isLarge
	_, inLarge := b.large[key]
	invariants.Check(isLarge == inLarge, "valueStore: large has the keys whose records have isLarge")
}
