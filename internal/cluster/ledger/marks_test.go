package ledger

import (
	"testing"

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
