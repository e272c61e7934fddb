package ledger

import (
	"errors"
	"runtime/debug"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

var floodQuota = limiter.Limit{Name: "flood", Algorithm: limiter.Quota, Count: 1 << 40, Period: 24 * time.Hour, Durable: true}

// floodCheck returns check number n of a flood on some keys. It takes a millisecond.
func (d *desk) floodCheck(n, keys uint64, withID bool) *limiter.Call {
	c := d.attempt(1)
	c.Subject = limiter.Subject{Hi: 3, Lo: hashOf(n % keys)}
	c.Charges[0].Limit = &floodQuota
	c.Stamp.Ticket = limiter.Ticket{Slot: 1, Number: n + 1}
	c.Stamp.Scope.Policy = hashOf(1)
	c.ID.Hi = hashOf(n)
	c.Receipt.Hi = c.ID.Hi
	if !withID {
		c.ID = limiter.CallID{}
		c.Receipt.Lo = 1 << 63
	}
	return c
}

func TestFloodSparesOtherOpenReceipts(t *testing.T) {
	for name, flood := range map[string]struct {
		keys            uint64
		withID, settles bool
	}{
		"settled on one key":            {1, false, true},
		"settled with IDs on one key":   {1, true, true},
		"settled with IDs on many keys": {90, true, true},
		"never settled":                 {1, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			var open []*limiter.Call
			for n := range uint64(20) {
				check := d.call(limiter.Take, 5)
				check.Receipt.Hi = n + 1
				d.begin(check)
				open = append(open, check)
			}
			for n := range uint64(1000) {
				d.pass(time.Second)
				check := d.floodCheck(n, flood.keys, flood.withID)
				d.begin(check)
				if flood.settles {
					d.begin(d.floodSettlement(check))
				}
				d.Sweep(d.now)
				d.write(nil)
				if d.calls > d.options.MaxCalls {
					t.Fatalf("%d entries after %d checks", d.calls, n)
				}
			}
			for _, check := range open {
				d.begin(d.settlement(check, 1))
			}
			d.wantUsed(20)
		})
	}
}

func TestFullNodeKeepsRecentIDs(t *testing.T) {
	for name, c := range map[string]struct {
		othersAge time.Duration // that of the calls that fill the node
		othersIDs bool
		ownCalls  uint64
		wantKept  uint64
	}{
		"beside tickets of past processes": {time.Hour, false, 2000, 2000},
		"beside tickets of a spike":        {time.Minute, false, 200, 200},
		"beside IDs of invented keys":      {time.Second, true, 200, 200},
		"of the busiest key":               {time.Second, true, 2000, minMaxCalls / busyDivisor},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "beside IDs of invented keys" {
				testkit.FullOnly(t)
			}
			d := newDesk(t)
			table := limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions})
			d.Machine = New(Options{Table: table, Partitions: ring.Partitions, Alone: true, MaxCalls: minMaxCalls})
			isRepeat := func(call *limiter.Call, slot uint64) bool {
				call.Stamp.Ticket.Slot = slot
				results := make([]limiter.Result, 1)
				if _, err := d.Decide(d.now, call, results); err != nil {
					t.Fatal(err)
				}
				return results[0].Repeated
			}

			// A node can be far over its bound at once, when it takes over the keys of others.
			const others = minMaxCalls * 5 / 4
			for n := range uint64(others) {
				call := d.checkWithID(n, others)
				if !c.othersIDs {
					call.ID = limiter.CallID{}
				}
				isRepeat(call, n+3)
			}
			d.pass(c.othersAge)
			for n := range c.ownCalls {
				isRepeat(d.checkWithID(others+n, 1), 1)
				if n%100 == 99 {
					d.Sweep(d.now)
				}
			}
			if d.calls > minMaxCalls {
				t.Fatalf("%d entries remain, want at most %d", d.calls, minMaxCalls)
			}

			for n := c.ownCalls - c.wantKept; n < c.ownCalls; n++ {
				if !isRepeat(d.checkWithID(others+n, 1), 2) {
					t.Fatalf("call %d of %d was charged again", n+1, c.ownCalls)
				}
			}
		})
	}
}

// checkWithID is floodCheck without a receipt.
func (d *desk) checkWithID(n, keys uint64) *limiter.Call {
	c := d.floodCheck(n, keys, true)
	c.Receipt = limiter.ReceiptID{}
	return c
}

func (d *desk) floodSettlement(check *limiter.Call) *limiter.Call {
	c := &limiter.Call{Op: limiter.Settle, Subject: check.Subject, Receipt: check.Receipt, Charges: check.Charges}
	c.Stamp = &limiter.Stamp{CheckedAt: check.Stamp.CheckedAt, Recorded: true}
	return c
}

// A node is far over its bound at once when it takes over the keys of others. That happens in a network
// split, while shares hold further attempts of recent calls.
func TestTakeoverKeepsRecentSettlements(t *testing.T) {
	d := newDesk(t)
	for n := range uint64(130) {
		ofPastProcess := d.checkWithID(n, 1)
		ofPastProcess.ID = limiter.CallID{}
		ofPastProcess.Stamp.Ticket.Slot = n + 1
		d.begin(ofPastProcess)
	}
	first := d.attempt(1) // the book records receipts from here on
	d.begin(first)
	d.begin(d.settlement(first, 0))
	d.pass(11 * time.Minute)
	for n := range uint64(20) {
		check := d.attempt(1)
		check.ID.Hi = 100 + n
		check.Receipt.Hi = check.ID.Hi
		d.begin(check)
		d.begin(d.settlement(check, 0))
	}

	atShare := d.shared(d.attempt(5))
	atOwner := d.attempt(5)
	d.begin(atOwner)
	d.begin(d.settlement(atOwner, 3))
	d.Sweep(d.now)
	if d.calls > d.options.MaxCalls {
		t.Errorf("%d entries remain, want at most %d", d.calls, d.options.MaxCalls)
	}

	d.begin(atShare)
	d.begin(d.settlement(atShare, 3))
	d.wantUsed(3)
}

func TestAKeyLosesSettledReceiptsBeforeOpenOnes(t *testing.T) {
	d := newDesk(t)
	open := d.floodCheck(0, 1, false)
	d.begin(open)
	d.fillWithSettled(1)
	d.mustEvict()

	if _, err := d.Decide(d.now, d.floodSettlement(open), make([]limiter.Result, 1)); err != nil {
		t.Errorf("the open receipt cannot be settled: %v", err)
	}
}

// fillWithSettled makes a book exceed its bound, with the settled receipts of checks that a share has admitted.
func (d *desk) fillWithSettled(keys uint64) {
	for n := range uint64(200) {
		d.pass(time.Second)
		check := d.floodCheck(n+1, keys, false)
		d.begin(check)
		settlement := d.floodSettlement(check)
		settlement.Stamp.Recorded = false
		d.begin(settlement)
	}
}

func (d *desk) mustEvict() {
	d.t.Helper()
	before := d.calls
	d.Sweep(d.now)
	if d.calls >= before {
		d.t.Fatalf("none of %d entries was dropped", before)
	}
}

// nextAttempt returns a check with an ID and a receipt that no other call has.
func (d *desk) nextAttempt(n uint64, cost int64) *limiter.Call {
	c := d.attempt(cost)
	c.ID.Hi = 1000 + n
	c.Receipt.Hi = c.ID.Hi
	return c
}

// In a split, the keys in use have more entries than the idle ones, and need each of them.
func TestIdleKeysLoseSettledReceiptsBeforeABusyKeyLosesUsage(t *testing.T) {
	d := newDesk(t)
	var atShare, open []*limiter.Call
	for n := range uint64(5) {
		atShare = append(atShare, d.shared(d.nextAttempt(n, 5)))
		d.begin(d.settlement(atShare[n], 2))
		open = append(open, d.nextAttempt(5+n, 3))
		d.begin(open[n])
	}
	d.fillWithSettled(70)
	d.mustEvict()

	for n := range atShare {
		d.begin(atShare[n])
		d.begin(d.settlement(open[n], 1))
	}
	d.wantUsed(5*2 + 5*1)
}

func TestAKeyLosesOpenReceiptsBeforeSettlementsThatAwaitTheirChecks(t *testing.T) {
	d := newDesk(t)
	atShare := d.shared(d.nextAttempt(0, 5))
	d.begin(d.settlement(atShare, 2))
	for n := range uint64(200) {
		d.pass(time.Second)
		d.begin(d.nextAttempt(1+n, 0))
	}
	d.mustEvict()

	d.begin(atShare)
	d.wantUsed(2)
}

func TestASettlementAwaitsItsCheckThroughALongSplit(t *testing.T) {
	d := newDesk(t)
	atShare := d.shared(d.nextAttempt(0, 5))
	d.begin(d.settlement(atShare, 2))
	d.pass(time.Duration(receiptLife + repeatWindow))
	d.fillWithSettled(70)
	d.mustEvict()

	results := make([]limiter.Result, 1)
	_, err := d.Decide(d.now, atShare, results)
	if err != nil || !results[0].Repeated {
		t.Errorf("the check is charged beside its settlement (%v)", err)
	}
}

// Once its check has arrived, a settlement must not keep its room from open receipts.
func TestSettlementsWhoseChecksHaveArrivedGoBeforeOpenReceipts(t *testing.T) {
	d := newDesk(t)
	open := d.nextAttempt(0, 3)
	d.begin(open)
	for n := range uint64(200) {
		d.pass(time.Second)
		atShare := d.shared(d.nextAttempt(1+n, 5))
		d.begin(d.settlement(atShare, 0))
		d.begin(atShare)
	}
	d.mustEvict()

	d.begin(d.settlement(open, 1))
	d.wantUsed(1)
}

func TestWhichCallsAreEvicted(t *testing.T) {
	// Each has the spare receipts, the guards of repeats and the open receipts. 160 entries stay.
	for name, c := range map[string]struct{ has, want callCounts }{
		"spare receipts go first":     {callCounts{100, 50, 50}, callCounts{40, 0, 0}},
		"a sixteenth of them stay":    {callCounts{30, 200, 20}, callCounts{20, 70, 0}},
		"a flood of IDs":              {callCounts{0, 300, 60}, callCounts{0, 200, 0}},
		"a flood of open receipts":    {callCounts{5, 60, 300}, callCounts{0, 0, 205}},
		"each keeps half of the rest": {callCounts{10, 150, 140}, callCounts{0, 75, 65}},
	} {
		if got := c.has.toEvict(c.has.total() - 160); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestDroppedReceiptIsNotAcknowledged(t *testing.T) {
	d := newDesk(t)
	var checks []*limiter.Call
	for n := range uint64(200) {
		d.pass(time.Second)
		checks = append(checks, d.floodCheck(n, 1, false))
		d.begin(checks[n])
	}
	d.Sweep(d.now)
	for n, want := range map[int]error{50: limiter.ErrFull, 150: nil} {
		if _, err := d.Decide(d.now, d.floodSettlement(checks[n]), make([]limiter.Result, 1)); !errors.Is(err, want) {
			t.Errorf("receipt %d: %v, want %v", n, err, want)
		}
	}
}

// BenchmarkHourOfSettlements reports the live heap of a node's ledger and table after 1,000 settlements
// a second for an hour, with the Helm chart's memory. The policy has a durable and an ordinary limit.
//
// The node has every key, and the bounds of two nodes. So it holds as much as a member of a cluster of
// two, which has the most: its own half, and a replica of the other.
func BenchmarkHourOfSettlements(b *testing.B) {
	b.Run("one key", func(b *testing.B) { settleForAnHour(b, 1, false) })
	b.Run("one key with IDs", func(b *testing.B) { settleForAnHour(b, 1, true) })
	b.Run("many keys", func(b *testing.B) { settleForAnHour(b, 200_000, false) })
	b.Run("many keys with IDs", func(b *testing.B) { settleForAnHour(b, 200_000, true) })
}

func settleForAnHour(b *testing.B, keys uint64, withID bool) {
	const settlements, perSweep = 3_600_000, 100
	const chartMemory = 230 << 20
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(chartMemory))
	maxKeys := 2 * resources.Memory(chartMemory).DefaultMaxKeys(true)
	table := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: maxKeys, Partitions: ring.Partitions})
	d := newDesk(nil)
	d.Machine = New(Options{Table: table, Partitions: ring.Partitions, Alone: true, MaxCalls: maxKeys / 2})
	ordinary := floodQuota
	ordinary.Durable = false
	results := make([]limiter.Result, 2)
	var first *limiter.Call
	var sweeping time.Duration
	for n := range uint64(settlements) {
		check := d.floodCheck(n, keys, withID)
		check.Charges = append(check.Charges, limiter.Charge{Limit: &ordinary, Tag: 1, Cost: 1})
		_, errCheck := d.Decide(d.now, check, results)
		settlement := d.floodSettlement(check)
		_, errSettle := d.Decide(d.now, settlement, results)
		settlement.Charges = settlement.Charges[1:]
		if err := errors.Join(errCheck, errSettle, table.Do(d.now, settlement, results[1:])); err != nil || results[1].Repeated {
			b.Fatalf("settlement %d: %+v, %v", n, results, err)
		}
		if n == 0 {
			first = settlement
		}
		if n%perSweep == 0 {
			began := time.Now()
			d.Sweep(d.now)
			sweeping += time.Since(began)
			table.Sweep(d.now, 4096)
			d.TakeBatch()
			d.Written(d.now, nil)
			d.TakeFinished()
		}
	}
	b.ReportMetric(float64(liveHeap())/(1<<20), "MiB")
	b.ReportMetric(float64(d.calls), "entries")
	b.ReportMetric(sweeping.Seconds(), "s-sweeping")
	if err := table.Do(d.now, first, results[1:]); err != nil || !results[1].Repeated {
		b.Errorf("the first receipt was settled again: %v", err)
	}
}
