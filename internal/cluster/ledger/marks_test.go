package ledger

import (
	"testing"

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

	// This leaves the table as a handoff from release 0.3 does: with the count and the call's number.
	testkit.Must(t, d.o.Table.Do(d.now, usage, make([]limiter.Result, 1)))
	for range 2 {
		d.begin(usage)
		d.write(nil)
		d.wantUsed(5)
	}

	usage.Hold.Lo++ // another call of the same batch
	d.do(usage, usage)
	d.wantUsed(10)
}
