package ledger

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestEmptiedClosedPeriodKeepsItsSubtraction(t *testing.T) {
	d := newDesk(t)
	shared := listed(d.shared(d.call(limiter.Take, 80)))
	check := listed(d.attempt(60))
	d.do(check, listed(d.adjustment(-50, 1)))
	d.pass(35 * time.Minute)
	d.do(listed(d.settlement(check, 0)))
	d.pass(time.Minute)
	d.Sweep(d.now)
	d.do(shared)
	d.wantPeriods("0=30")
}
