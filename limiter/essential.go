package limiter

// A table that forgets can always make room for an ordinary entry. Only essential entries are refused.
//
// They share MaxKeys, whatever the ordinary entries take. One group can fill that room, so each
// origin has a reserve beyond it. A group may borrow only a part of what the others have left of
// the reserve, so a flood leaves room for them. Entries that are loaded or taken over borrow nothing.

// These constants divide MaxKeys to give the reserve of policies, and that of each other origin.
const (
	policyReserveDivisor = 8
	otherReserveDivisor  = 32
)

// maxEntriesPerCall allows for a counter, a log block and an open charge in each limit.
const maxEntriesPerCall = 3 * MaxCharges

// essentialLimit returns how many essential entries an origin may have without its reserve.
func (b *budgets) essentialLimit(o Origin) int64 {
	if o != OriginPolicy && b.hasPolicyReserve() {
		return b.limit - b.limit/2
	}
	return b.limit
}

// essentialRoom returns how many more essential entries an origin may take without its reserve.
func (b *budgets) essentialRoom(o Origin) int64 {
	_, essential := b.groups.totals()
	ofOthers := essential - b.groups[OriginPolicy].essential.Load()
	othersRoom := b.essentialLimit(OriginInline) - ofOthers
	if o == OriginPolicy {
		// What the other origins have beyond their half, as after a handoff, does not count against policies.
		return max(b.limit-essential+max(-othersRoom, 0), 0)
	}
	return max(min(b.limit-essential, othersRoom), 0)
}

// reserveOf returns the size of an origin's reserve.
func (b *budgets) reserveOf(o Origin) int64 {
	if o == OriginPolicy {
		return b.limit / policyReserveDivisor
	}
	return b.limit / otherReserveDivisor
}

// borrowable returns how many more entries an account may borrow, if it may have that many
// quarters of what the other groups have left of the reserve.
func (b *budgets) borrowable(a account, quarters int64) int64 {
	own := b.groups.of(a).borrowed.Load()
	ofOthers := b.groups[a.origin].borrowed.Load() - own
	left := b.reserveOf(a.origin) - ofOthers
	return max((left*quarters+3)/4-own, 0)
}

// roomForNewKeys returns how many more essential entries the new keys of an account may take.
func (b *budgets) roomForNewKeys(a account) int64 {
	belowLimit := max(b.essentialLimit(a.origin)-b.groups.of(a).essential.Load(), 0)
	shared := min(b.essentialRoom(a.origin), belowLimit)
	return shared + min(b.borrowable(a, 2), belowLimit-shared)
}

// essentialNeed is the essential entries that a call adds to an account.
type essentialNeed struct {
	account
	entries int64
	// knownKey is set if the key has a counter already. It may then borrow more than new keys, so
	// that a flood of those leaves room for its receipts, its log and its concurrency slots.
	knownKey bool
}

// fits reports whether there is room for n. Concurrent calls may each get the last entries.
func (b *budgets) fits(n essentialNeed) bool {
	if n.entries == 0 {
		return true
	}
	if n.knownKey {
		return n.entries-b.essentialRoom(n.origin) <= b.borrowable(n.account, 3)
	}
	if n.entries > b.roomForNewKeys(n.account) {
		b.groups.of(n.account).lacked.Store(n.entries)
		return false
	}
	return true
}

// borrow takes from the reserve what the shared room lacks for n.
func (b *budgets) borrow(n essentialNeed) {
	if lacking := n.entries - b.essentialRoom(n.origin); lacking > 0 {
		b.groups.of(n.account).borrowed.Add(lacking)
		b.groups[n.origin].borrowed.Add(lacking)
	}
}

// reserveEssential reserves the entries of n, and reports whether they fit.
func (b *budgets) reserveEssential(n essentialNeed) bool {
	if !b.fits(n) {
		return false
	}
	b.borrow(n)
	b.add(int(n.entries))
	return true
}

// reserveStored reserves an entry for a counter that was stored, and reports whether it fits.
// The table that stored it may have used its whole reserve.
func (b *budgets) reserveStored() bool {
	if b.groups == nil {
		return b.reserve(1)
	}
	if b.groups[OriginPolicy].essential.Load()-b.limit >= b.reserveOf(OriginPolicy) {
		return false
	}
	b.add(1)
	return true
}

// repay returns up to n borrowed entries of an account to the reserve.
func (gs *groups) repay(a account, n int64) {
	g := gs.of(a)
	for {
		borrowed := g.borrowed.Load()
		if borrowed == 0 {
			return
		}
		repaid := min(borrowed, n)
		if g.borrowed.CompareAndSwap(borrowed, borrowed-repaid) {
			gs[a.origin].borrowed.Add(-repaid)
			return
		}
	}
}

// restoreReserve cancels what an origin's groups have borrowed, if all their entries fit in the
// shared room again. Entries that live for months would otherwise use up the reserve flood by flood.
func (b *budgets) restoreReserve(o Origin) {
	if b.groups[o].borrowed.Load() == 0 || b.essentialRoom(o) == 0 {
		return
	}
	for place := range b.groups[o].used() {
		b.groups.repay(account{origin: o, place: uint8(place)}, b.limit)
	}
}

// reserveForCall reserves n entries for charging or holding call, and reports whether there was room.
// A negative n releases entries.
func (s *shard) reserveForCall(now Instant, call *Call, n int) bool {
	b := s.budget
	if b.groups == nil {
		return b.reserve(n)
	}

	if s.mayLackRoom(call) {
		need := s.essentialNeedOf(now, call)
		promised := call.Op.Properties().Confirms && s.entriesOfHold(now, call) > 0
		if !promised && !b.fits(need) {
			return false
		}

		// A hold may be canceled, so only its confirmation borrows.
		if call.Op != Hold {
			b.borrow(need)
		}
	}
	b.add(n)
	return true
}

// peekAtRoom peeks, and returns ErrFull if the limits admit call but its essential entries do not fit.
func (s *shard) peekAtRoom(now Instant, call *Call, results []Result) error {
	admitted := s.peek(now, call, results)
	if !admitted || s.budget.groups == nil || !s.mayLackRoom(call) {
		return nil
	}
	check := Call{Op: Acquire, Subject: call.Subject, Charges: call.Charges, Conserve: call.Conserve}
	if !s.budget.fits(s.essentialNeedOf(now, &check)) {
		return ErrFull
	}
	return nil
}

// mayLackRoom reports whether the room for essential entries could refuse call.
func (s *shard) mayLackRoom(call *Call) bool {
	// Such units were served already, and their sender bounds them. It would repeat a refused call
	// for ever, and hold back the calls of other policies behind it.
	mustBeCounted := call.Purpose == ForReconcile && call.Conserve
	if mustBeCounted || s.hasRoom {
		return false
	}

	for i := range call.Charges {
		if call.keeps(&call.Charges[i]) {
			return s.budget.essentialRoom(call.origin()) < maxEntriesPerCall
		}
	}
	return false
}

// essentialNeedOf returns the essential entries that charging call would add. Its logs must already be trimmed.
func (s *shard) essentialNeedOf(now Instant, call *Call) (need essentialNeed) {
	for i := range call.Charges {
		c := &call.Charges[i]
		if !call.keeps(c) {
			continue
		}

		counters, others := s.entriesNeededBy(call, c)
		holdsSlot := call.Op == Hold && c.occupies()
		opensCharge := call.Receipt != (ReceiptID{}) && call.Op != Settle && s.keepsOpenCharge(c)
		if holdsSlot || opensCharge {
			others++
		}

		need.account = s.accountFor(c.Origin, label{group: c.Group})
		need.entries += int64(counters + others)
		if s.find(call.Subject, c) >= 0 || len(s.holdersOf(now, call.Subject, c)) > 0 {
			need.knownKey = true
		}
	}
	return need
}
