package ledger

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func TestRefundByIDClosesTheReceipt(t *testing.T) {
	d := newDesk(t)
	check := d.attempt(5)
	check.Stamp = nil
	refund := d.void(check)
	refund.Receipt = limiter.ReceiptID{}
	d.do(check, refund)
	d.wantUsed(0)

	repeat := d.attempt(5)
	d.do(repeat)
	d.wantUsed(5)
	d.do(d.settlement(repeat, 2))
	d.wantUsed(2)
}

func TestShareChargedBeforeAnUpgradeCountsOnce(t *testing.T) {
	d := newDesk(t)
	usage := d.shared(d.call(limiter.Take, 5))

	// This leaves the table as a snapshot of release 0.3 does: with the count and the call's number.
	testkit.Must(t, d.options.Table.Do(d.now, usage, make([]limiter.Result, 1)))
	for range 2 {
		d.begin(usage)
		d.write(nil)
		d.wantUsed(5)
	}

	usage.Number.Place++ // another call of the same batch
	d.do(usage, usage)
	d.wantUsed(10)
}

// anonymousCheck returns a check with a receipt, but without an ID.
func (d *desk) anonymousCheck(cost int64) *limiter.Call {
	c := d.call(limiter.Take, cost)
	c.Receipt = limiter.ReceiptID{Hi: 3, Lo: uint64(d.now.Wall)}
	return c
}

func TestSettledReceiptLingersOnlyWithAnID(t *testing.T) {
	d := newDesk(t)
	d.do(d.anonymousCheck(0))
	d.pass(time.Minute)
	withID := d.attempt(5)
	anonymous := d.anonymousCheck(5)
	d.do(withID, anonymous, d.settlement(withID, 1), d.settlement(anonymous, 1))

	d.pass(2 * time.Hour)
	h := d.holding(d.partitionOf(withID.Subject))
	d.sweepBook(&h.storedBook, d.now.Wall, linger, true)
	if h.calls[spare] != 1 {
		t.Errorf("%d settled receipts are left, want 1", h.calls[spare])
	}
}
