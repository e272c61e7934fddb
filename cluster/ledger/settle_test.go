package ledger

import (
	"testing"
	"time"
)

// The check begins just before a period's end, and a share admits it just after.
func TestSettlementLeavesACheckInThePeriodOfItsShare(t *testing.T) {
	d := newDesk(t)
	check := listed(d.shared(d.attempt(5)))
	settlement := listed(d.settlement(check, 8))
	d.pass(31 * time.Minute)
	check.Stamp.CheckedAt = d.now.Wall
	settlement.Stamp.CheckedAt = d.now.Wall - d.now.Wall%int64(time.Hour) - 1
	d.do(check, settlement)
	d.wantPeriods("1=8")
}
