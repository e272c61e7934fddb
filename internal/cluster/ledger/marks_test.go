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

// settleByMarks settles as an owner of release 0.3 does that has received marks, and returns the usage.
func (d *desk) settleByMarks(marks []Entry, settlement *limiter.Call) int64 {
	table := limiter.NewTable(limiter.TableOptions{MaxKeys: 100})
	stored := make(map[Key]limiter.Window)
	for _, mark := range marks {
		stored[mark.Key] = mark.window()
		testkit.Must(d.t, table.Restore(d.now, mark.Key, mark.window()))
	}
	table.Recall(d.now, settlement, func(key Key) limiter.Window { return stored[key] })
	testkit.Must(d.t, table.Do(d.now, settlement, make([]limiter.Result, 1)))
	return table.Window(settlement.Charges[0].ID(settlement.Subject)).Used
}

func TestEarlierReceiptsReachANodeOfRelease03(t *testing.T) {
	for name, c := range map[string]struct {
		// before follows a check for 5, and precedes the old node's settlement at actual.
		before       func(d *desk, check *limiter.Call)
		actual, want int64
	}{
		"an open receipt is refunded": {func(*desk, *limiter.Call) {}, 2, 2},
		"a settlement is repeated": {func(d *desk, check *limiter.Call) {
			d.do(d.settlement(check, 8))
			d.pass(29 * time.Second)
			d.Sweep(d.now)
		}, 8, 8},
		"a reset has erased the charge": {func(d *desk, _ *limiter.Call) {
			d.do(d.call(limiter.Reset, 0), d.call(limiter.Take, 9))
		}, 0, 9},
	} {
		for _, hasID := range []bool{false, true} {
			d := newDesk(t)
			d.do(d.anonymousCheck(0)) // from now on, the book has every open receipt
			d.pass(time.Minute)
			check := d.anonymousCheck(5)
			if hasID {
				check = d.attempt(5)
			}
			d.do(check)
			c.before(d, check)

			p := d.partitionOf(check.Subject)
			ofStray := d.Stray(d.now, p).Marks(d.now)
			d.MarkReceipts(d.now, p)
			var recorded []Entry
			for key, value := range d.Entries(p) {
				recorded = append(recorded, Entry{key, value})
			}
			for _, marks := range [][]Entry{ofStray, recorded} {
				if got := d.settleByMarks(marks, d.settlement(check, c.actual)); got != c.want {
					t.Errorf("%s (ID: %t): %d units are used, want %d", name, hasID, got, c.want)
				}
			}
		}
	}
}

// anonymousCheck returns a check with a receipt, but without an ID.
func (d *desk) anonymousCheck(cost int64) *limiter.Call {
	c := d.call(limiter.Take, cost)
	c.Receipt = limiter.ReceiptID{Hi: 3, Lo: uint64(d.now.Wall)}
	return c
}

func TestMarksOfSettlementsDisplaceNoOpenReceipt(t *testing.T) {
	d := newDesk(t)
	d.do(d.anonymousCheck(0))
	d.pass(time.Minute)
	open := d.anonymousCheck(5)
	d.do(open)
	for range d.o.MaxCalls {
		check := d.anonymousCheck(1)
		check.Stamp.Ticket.Slot = 1
		check.Stamp.Ticket.Number = uint64(d.now.Wall)
		d.do(check, d.settlement(check, 0))
	}

	d.MarkReceipts(d.now, d.partitionOf(open.Subject))
	for range 10 {
		d.Sweep(d.now)
	}
	if d.calls > d.o.MaxCalls {
		t.Errorf("%d entries are left, want at most %d", d.calls, d.o.MaxCalls)
	}
	d.do(d.settlement(open, 2))
	d.wantUsed(2)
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
