package limiter_test

import "github.com/murmurate/murmurate/limiter"

// maxWalkReceipts bounds the receipts of one walk, which take room too.
const maxWalkReceipts = 5

// walkReceipt is a charge of a walk that can be settled.
type walkReceipt struct {
	call limiter.Call
	at   int64 // Instant.Mono of the charge
}

// maybeAddReceipt randomly gives a take a receipt, unless the walk changes limits.
// TestLimitChangesAgainstModel covers that case.
func (w *walk) maybeAddReceipt(call *limiter.Call) {
	if !w.steady || len(w.receipts) == maxWalkReceipts || w.choose(2) == 0 {
		return
	}
	w.tried++
	call.Receipt = limiter.ReceiptID{Hi: 1 << 40, Lo: uint64(w.tried)}
	for i := range call.Charges {
		call.Charges[i].Cost = min(call.Charges[0].Cost, limiter.MaxCount)
	}
}

// recordReceipt remembers the receipt of a charged call, if it has one.
func (w *walk) recordReceipt(call *limiter.Call) {
	if call.Receipt != (limiter.ReceiptID{}) {
		w.receipts = append(w.receipts, walkReceipt{*call, w.clock})
	}
}

// settlement returns a call that settles a random receipt, which may be settled already.
func (w *walk) settlement() (limiter.Call, bool) {
	if len(w.receipts) == 0 {
		return limiter.Call{}, false
	}
	r := &w.receipts[w.choose(int64(len(w.receipts)))]
	if w.clock-r.at > int64(limiter.ReceiptLife) {
		return limiter.Call{}, false
	}
	call := r.call
	call.Op = limiter.Settle
	call.Hold = limiter.HoldID{}
	call.Charged = call.Charges[0].Cost
	actual := pick(w, 0, call.Charged, call.Charged-1, call.Charged/2, call.Charged+1, call.Charged+5, w.last.Remaining)
	call.Charges = append([]limiter.Charge(nil), call.Charges...)
	for i := range call.Charges {
		call.Charges[i].Cost = max(actual, 0)
	}
	return call, true
}
