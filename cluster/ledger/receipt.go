package ledger

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// receiptLife is how long a receipt's entry lasts, with a margin for other nodes' clocks.
	receiptLife = int64(timing.RememberReceipt)
	// clockMargin exceeds the difference between the clocks of two members.
	clockMargin = int64(timing.ClockMargin)
	// retryTime is how long a caller is expected to go on repeating a settlement that got no answer.
	retryTime = int64(30 * time.Second)
)

// receiptFlags is the state of a receipt. The values are stored, and a merge prefers the entry with the higher sum.
type receiptFlags int64

const (
	// receiptRepeated is set if a repeat of the check was admitted that no entry of an ID counts.
	receiptRepeated receiptFlags = 1 << iota
	// receiptSpare is set if the book can tell without the entry that the receipt is settled.
	receiptSpare
	receiptSettled
	// receiptAwaitsCheck is set while a share has yet to deliver a check whose settlement has charged for both.
	receiptAwaitsCheck
)

func (f receiptFlags) has(flag receiptFlags) bool { return f&flag != 0 }

// receipt is the decoded entry of a receipt. The entry has the flags in Units, and the rest in Extra.
type receipt struct {
	key   Key
	end   int64
	flags receiptFlags
	// lo is the ReceiptID.Lo of the first attempt.
	lo        uint64
	checkedAt int64
	// Once the receipt is settled, charges has each actual cost less its estimate, for a later restore.
	// A spare receipt has none, except under ignoredTag.
	charges []charge
	// scope is that of the check. It is zero once the receipt is settled.
	scope limiter.CounterScope
	// tier is the Stamp.Tier of a check that has charged nothing to one of its limits. It is empty once the receipt is settled.
	tier string
	// saved is the span of the book that had the receipt, if it is from a backup.
	saved span
}

// unusedReceiptField keeps the place of a stored field that nothing reads. Older data has a hash there.
const unusedReceiptField = 0

func (r *receipt) isRestored() bool { return r.saved != span{} }

func (r *receipt) exists() bool { return r.end != 0 }

func (r *receipt) isSettled() bool { return r.flags.has(receiptSettled) }

// correction returns the actual cost less the estimate for a limit, if the receipt is settled and has kept that.
func (r *receipt) correction(tag uint64) (units int64, known bool) {
	c, known := findCharge(r.charges, tag)
	return c.units, known
}

func receiptOf(key Key, v Value) receipt {
	f := fields{v.Extra}
	r := receipt{key: key, end: v.End, flags: receiptFlagsOf(v)}
	r.lo = f.next()
	r.checkedAt = int64(f.next())
	r.charges = f.charges()
	r.scope = limiter.CounterScope{Policy: f.next(), Generation: f.next()}
	r.saved = f.span()
	f.skip(1) // see unusedReceiptField
	f.steps(r.charges)
	r.tier = f.text()
	return r
}

// receiptFlagsOf, receiptCheckedAt and receiptHasID decode one field of a receipt, without an allocation.
func receiptFlagsOf(v Value) receiptFlags { return receiptFlags(v.Units) }

func receiptCheckedAt(v Value) int64 {
	f := fields{v.Extra}
	f.skip(1) // lo
	return int64(f.next())
}

// receiptHasID reports whether the receipt's check had an ID; see receiptSpan.
func receiptHasID(v Value) bool {
	f := fields{v.Extra}
	return hasExpiry(limiter.ReceiptID{Lo: f.next()})
}

func (d *draft) setReceipt(r receipt) { d.set(r.key, r.value()) }

func (r *receipt) value() Value {
	var buf [128]byte
	extra := appendFields(buf[:0], r.lo, uint64(r.checkedAt))
	extra = appendChargeFields(extra, r.charges)
	extra = appendFields(extra, r.scope.Policy, r.scope.Generation)
	extra = appendFields(extra, uint64(r.saved.since), uint64(r.saved.until), unusedReceiptField)
	if r.tier == "" {
		extra = appendSteps(extra, r.charges)
	} else {
		extra = appendAllSteps(extra, r.charges)
		extra = appendText(extra, r.tier)
	}
	return Value{End: r.end, Units: int64(r.flags), Extra: string(extra)}
}

func isOpenReceipt(key Key, value Value) bool {
	return kindOf(key) == kindReceipt && !receiptFlagsOf(value).has(receiptSettled)
}

// IsReceiptOfPeriodBefore reports whether e is an open receipt with a charge whose period ends by a time.
func (e Entry) IsReceiptOfPeriodBefore(at int64) bool {
	hasEnded := func(c charge) bool { return c.end <= at }
	return isOpenReceipt(e.Key, e.Value) && slices.ContainsFunc(receiptOf(e.Key, e.Value).charges, hasEnded)
}

// The receipt of a check with an ID has that ID in Hi, and its expiry in Unix ms in Lo. So attempts that
// different shares have admitted get receipts that differ a little. They have one entry, which is
// filed by the span in which the first expires.
const receiptSpan = uint64(repeatWindow / int64(time.Millisecond))

// hasExpiry reports whether id.Lo is a time between 1987 and 2248, rather than a random number.
func hasExpiry(id limiter.ReceiptID) bool { return id.Lo >= 1<<39 && id.Lo < 1<<43 }

// findReceipt returns the entry of the call's receipt, or the zero value.
func (d *draft) findReceipt() receipt {
	if !d.hasReceipt() {
		return receipt{}
	}
	id := d.call.Receipt
	key := receiptKey(d.call)
	if !hasExpiry(id) {
		return receiptOf(key, d.get(key))
	}
	for _, nearby := range nearbyReceiptKeys(key) {
		r := receiptOf(nearby, d.get(nearby))
		apart := max(r.lo, id.Lo) - min(r.lo, id.Lo)
		if r.exists() && apart < receiptSpan {
			return r
		}
	}
	return receipt{}
}

func (d *draft) newReceipt() receipt {
	r := receipt{key: receiptKey(d.call), end: d.now.Wall + receiptLife, lo: d.call.Receipt.Lo, checkedAt: d.stamp.CheckedAt}
	if hasExpiry(d.call.Receipt) {
		r.end += repeatWindow // a later attempt's receipt lasts longer
	}
	if d.isReconciled() || d.settlesShareCheck() {
		r.end = d.now.Wall + shareLife // another node may still have the check or its settlement
	}
	return r
}

// openReceipt records the receipt of a charged check, if it has one.
func (d *draft) openReceipt(charges []charge) {
	if !d.hasReceipt() {
		return
	}
	r := d.newReceipt()
	r.charges = charges
	r.scope = d.stamp.Scope
	if slices.ContainsFunc(charges, func(c charge) bool { return c.units == 0 }) {
		r.tier = d.stamp.Tier // the settlement may open the period
	}
	d.setReceipt(r)

	if _, known := d.m.receiptsSince(d.h); !known {
		// A check that another book has decided can have a later time, if the clock of its node is ahead.
		d.set(d.m.receiptsSinceKey(d.h.partition), receiptsSinceValue(d.now.Wall+clockMargin))
	}
}

func receiptsSinceValue(since int64) Value { return Value{End: never, Units: since} }

// receiptsSince returns the time since which a book has had every open receipt.
func (m *Machine) receiptsSince(h *holding) (since int64, known bool) {
	v := h.entries.get(m.receiptsSinceKey(h.partition))
	return v.Units, v.Exists()
}

// receiptMayBeDropped reports whether the receipt of a settlement may have been evicted.
func (d *draft) receiptMayBeDropped() bool {
	return d.stamp.CheckedAt <= droppedUntilOf(d.live(droppedKey(d.call.Subject.Lo)))
}

// hadReceipt reports whether the book has certainly had an entry for the receipt of a settlement. If
// that is gone, the receipt is settled. So the usual settled receipt can be deleted.
func (d *draft) hadReceipt() bool {
	since, known := d.m.receiptsSince(d.h)
	return d.stamp.Recorded && known && d.stamp.CheckedAt > since
}

// closeReceipt records that the call's receipt is settled. r is its entry, if it has one. overtakes says
// that the settlement has charged for its check too.
func (d *draft) closeReceipt(r receipt, corrections []charge, overtakes bool) {
	d.dropMarkedCharges()
	if !r.exists() {
		r = d.newReceipt()
	}
	if overtakes {
		r.flags |= receiptAwaitsCheck
	}

	// Only its entry keeps another restore from opening a restored receipt again.
	implied := d.hadReceipt() && !r.isRestored()
	if implied && !hasExpiry(d.call.Receipt) {
		// The book can do without the entry, so it lasts only while the caller may repeat the settlement.
		r.end = min(r.end, d.now.Wall+retryTime)
	}
	if implied {
		// With an ID, the entry stays while there is room, in case a share has admitted another attempt.
		r.flags |= receiptSpare
		corrections = nil
	}
	r.flags |= receiptSettled
	r.charges = corrections
	r.scope = limiter.CounterScope{}
	r.tier = ""
	d.setReceipt(r)
}
