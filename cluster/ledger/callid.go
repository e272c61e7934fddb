package ledger

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

// repeatWindow is how far apart two checks with one ID may be made, for the later to be a repeat.
// It does not matter when they reach the owner.
const repeatWindow = int64(timing.RepeatWindow)

// callID is the entry of a caller's ID. Its End and Units are those of [limiter.Call.IDRecord], which
// release 0.3 stores too. Extra has the other fields.
type callID struct {
	Entry
	// fromShare is set if a share has reconciled the check. The owner saw only its durable limits.
	fromShare bool
	// repeats is one less than the number of attempts that were admitted and not voided.
	repeats uint64
	// charges are those of the first attempt, once that is voided. Until then its ticket has them.
	charges []charge
	// chargedAlone lists what a node that may have started alone has added to each chronology (sumcalls.go).
	chargedAlone []charge
}

// The lowest byte of a callID's End is no part of the time. It has flags, and four bits of the digest of the costs.
const (
	idLowByte  = 0xff
	idRepeated = 0x01
	idReceipt  = 0x02
	idLease    = 0x04
	idCosts    = 0xf0
)

func readCallID(e Entry) callID {
	f := fields{e.Extra}
	id := callID{Entry: e}
	id.fromShare = f.next() != 0
	id.repeats = f.next()
	id.charges = f.charges()
	f.steps(id.charges)
	id.chargedAlone = f.charges()
	if e.End&idRepeated != 0 {
		id.repeats = max(id.repeats, 1) // release 0.3 does not count them
	}
	return id
}

// value returns the entry with the current fields.
func (id callID) value() Value {
	value := Value{End: id.End &^ idRepeated, Units: id.Units}
	if id.repeats > 0 {
		value.End |= idRepeated
	}
	needsExtra := id.fromShare || id.repeats > 0 || len(id.charges) > 0 || len(id.chargedAlone) > 0
	if !needsExtra {
		return value
	}

	extra := appendFlag(nil, id.fromShare)
	extra = appendFields(extra, id.repeats)
	extra = appendChargeFields(extra, id.charges)

	// The steps are optional, so no field can follow them.
	if len(id.charges) > 0 {
		extra = appendSteps(extra, id.charges)
	} else if len(id.chargedAlone) > 0 {
		extra = appendChargeFields(extra, id.chargedAlone)
	}
	value.Extra = string(extra)
	return value
}

func callIDOf(call *limiter.Call, checkedAt int64) callID {
	r := call.IDRecord(limiter.At(checkedAt))
	return callID{Entry: Entry{r.ID, Value{End: r.End, Units: r.Used}}}
}

// findCallID returns the entry of the check that the call repeats, or the zero value.
func (d *draft) findCallID() callID {
	if !d.hasID() {
		return callID{}
	}
	own := callIDOf(d.call, d.stamp.CheckedAt)
	known := d.get(own.Key)
	if !isRecent(known, own.Value) {
		return callID{}
	}
	return readCallID(Entry{own.Key, known})
}

// isRecent reports whether the entry of an ID exists, and its check was made close enough to another's.
func isRecent(id, other Value) bool {
	apart := time.Duration(idExpiry(other) - idExpiry(id)).Abs()
	return id.Exists() && int64(apart) < repeatWindow
}

func idExpiry(id Value) int64 { return id.End &^ idLowByte }

// haveSameCosts compares the digests of two IDs, which are divided between Units and End.
func haveSameCosts(id, other Value) bool {
	return id.Units>>32 == other.Units>>32 && id.End&idCosts == other.End&idCosts
}

// hasReceipt reports whether the first attempt got a receipt.
func (id callID) hasReceipt() bool { return id.End&idReceipt != 0 }

// setCallID records the ID of a charged check, if it has one.
func (d *draft) setCallID() {
	if !d.hasID() {
		return
	}
	own := callIDOf(d.call, d.stamp.CheckedAt)
	own.fromShare = d.isReconciled()
	if d.mayHaveStartedAlone() {
		own.chargedAlone = d.ownCharges()
	}

	// A share can deliver an old check after a later one has reused its ID. The entry stays the later one's.
	if own.End > d.get(own.Key).End {
		d.set(own.Key, own.value())
	}
}

// matches reports whether call has the costs of the first attempt, and asks for no concurrency lease or
// receipt that it lacked.
func (id callID) matches(call *limiter.Call) bool {
	seen := *call
	if id.fromShare {
		seen.Op = limiter.Take
		seen.Charges = slices.Clone(call.Charges)
		seen.Charges = slices.DeleteFunc(seen.Charges, isOrdinary)
	}
	asked := callIDOf(&seen, 0)
	newFlags := asked.End &^ id.End
	asksForMore := newFlags&(idReceipt|idLease) != 0
	return haveSameCosts(asked.Value, id.Value) && !asksForMore
}

// receipt returns the low bits of the first attempt's ReceiptID.Lo.
func (id callID) receipt() uint32 { return uint32(id.Units) }
