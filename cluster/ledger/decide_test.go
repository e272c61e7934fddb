package ledger

import (
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/uptime"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// desk is a lone Machine with one key, whose quota is 100 an hour, and a disk that the test drives.
type desk struct {
	*Machine
	t      *testing.T
	now    limiter.Instant
	stored map[Key]Value
}

var (
	deskQuota   = limiter.Limit{Name: "quota", Algorithm: limiter.Quota, Count: 100, Period: time.Hour, Durable: true}
	errDeskFull = errors.New("no space left on device")
)

func newDesk(t *testing.T) *desk {
	d := &desk{t: t, now: limiter.At(time.Date(2030, 1, 1, 0, 30, 0, 0, time.UTC).UnixNano()), stored: make(map[Key]Value)}
	d.restart()
	return d
}

func (d *desk) restart() {
	o := Options{Table: limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 100, Partitions: 4}), Partitions: 4, Alone: true, MaxCalls: 100}
	if len(d.stored) > 0 {
		o.Uptime = uptime.Log{}.Add(0, d.history.uptime.Began()).Add(0, d.now.Wall) // a directory knows when it began
	}
	d.Machine = New(o)
	for key, value := range d.stored {
		d.Load(Entry{key, value})
	}
	d.Loaded(d.now, false)
}

func (d *desk) pass(duration time.Duration) { d.now = limiter.At(d.now.Wall + int64(duration)) }

func (d *desk) write(err error) {
	batch := d.TakeBatch()
	if err == nil {
		maps.Copy(d.stored, batch)
	}
	d.Written(d.now, err)
}

// call returns a call with a ticket of its own.
func (d *desk) call(op limiter.Op, cost int64) *limiter.Call {
	d.pass(time.Millisecond)
	return &limiter.Call{
		Op: op, Subject: limiter.Subject{Hi: 1, Lo: 2}, Charges: []limiter.Charge{{Limit: &deskQuota, Tag: deskQuota.Tag(), Cost: cost}},
		Stamp: &limiter.Stamp{Ticket: limiter.Ticket{Slot: uint64(d.now.Wall), Number: 1}, CheckedAt: d.now.Wall},
	}
}

// attempt returns an attempt of one check with an ID and a receipt.
func (d *desk) attempt(cost int64) *limiter.Call {
	c := d.call(limiter.Take, cost)
	c.ID = limiter.CallID{Hi: 7, Lo: 8}
	c.Receipt = limiter.ReceiptID{Hi: 7, Lo: uint64((d.now.Wall + int64(limiter.ReceiptLife)) / 1e6)}
	return c
}

// shared turns a check into the call with which a share reconciles it.
func (d *desk) shared(c *limiter.Call) *limiter.Call {
	c.Op = limiter.Confirm
	c.Purpose = limiter.ForReconcile
	c.Number = limiter.BatchNumber{Sequence: c.Stamp.Ticket.Slot}
	c.Stamp.Ticket = limiter.Ticket{}
	return c
}

func (d *desk) settlement(check *limiter.Call, actual int64) *limiter.Call {
	c := d.call(limiter.Settle, actual)
	c.Receipt = check.Receipt
	c.Charged = check.Charges[0].Cost
	c.Stamp = &limiter.Stamp{CheckedAt: check.Stamp.CheckedAt, Recorded: check.Purpose == limiter.ForCheck}
	if !c.Stamp.Recorded {
		c.Stamp.Estimates = []int64{c.Charged}
	}
	return c
}

func (d *desk) void(check *limiter.Call) *limiter.Call {
	c := *check
	c.Op = limiter.Refund
	return &c
}

func (d *desk) begin(call *limiter.Call) *Pending {
	d.t.Helper()
	c, err := d.Decide(d.now, call, make([]limiter.Result, 1))
	testkit.Must(d.t, err)
	return c
}

// do completes each call, and crashes after it, so that only what was stored counts.
func (d *desk) do(calls ...*limiter.Call) {
	d.t.Helper()
	for _, call := range calls {
		c := d.begin(call)
		d.write(nil)
		if c != nil && (!c.Finished || c.Err != nil) {
			d.t.Fatalf("operation %d has not succeeded: %v", call.Op, c.Err)
		}
		d.restart()
	}
}

func (d *desk) wantUsed(want int64) {
	d.t.Helper()
	results := make([]limiter.Result, 1)
	_, err := d.Decide(d.now, d.call(limiter.Peek, 1), results)
	if used := deskQuota.Count - results[0].Remaining + results[0].Excess; err != nil || used != want {
		d.t.Errorf("%d units are used, want %d (%v)", used, want, err)
	}
}

func TestEachCallCountsOnceInItsPeriod(t *testing.T) {
	for name, c := range map[string]struct {
		want  int64
		calls func(d *desk)
	}{
		"a node retries": {5, func(d *desk) {
			check := d.call(limiter.Take, 5)
			d.do(check, check)
		}},
		"a caller repeats": {5, func(d *desk) { d.do(d.attempt(5), d.attempt(5), d.shared(d.attempt(5))) }},
		"an ID is reused after ten minutes": {3, func(d *desk) {
			first := d.attempt(5)
			d.do(first)
			d.pass(10 * time.Minute)
			second := d.attempt(5)
			d.do(second, d.settlement(first, 1), d.settlement(second, 2))
		}},
		"a share's repeat arrives late": {5, func(d *desk) {
			d.do(d.attempt(5))
			repeat := d.shared(d.attempt(5))
			d.pass(20 * time.Minute)
			d.do(repeat)
		}},
		"each attempt's receipt is settled": {8, func(d *desk) {
			a := d.shared(d.attempt(5))
			b := d.shared(d.attempt(5))
			d.do(a, d.settlement(b, 8), b, d.settlement(a, 8))
		}},
		"a refund overtakes its check": {2, func(d *desk) {
			check := d.shared(d.attempt(5))
			d.do(d.settlement(check, 2), check)
		}},
		"a void is repeated": {7, func(d *desk) {
			check := d.attempt(5)
			d.do(check, d.call(limiter.Take, 7), d.void(check), d.void(check))
		}},
		"a void follows a repeat": {5, func(d *desk) {
			check := d.attempt(5)
			d.do(check, d.attempt(5), d.void(check))
		}},
		"a repeat follows a void": {5, func(d *desk) {
			check := d.attempt(5)
			d.do(check, d.void(check), d.attempt(5))
		}},
		"a void overtakes its check": {7, func(d *desk) {
			check := d.call(limiter.Take, 5)
			d.do(d.call(limiter.Take, 7), d.void(check))
			if _, err := d.Decide(d.now, check, make([]limiter.Result, 1)); err == nil {
				d.t.Error("the check was decided")
			}
		}},
		"a reset is retried": {7, func(d *desk) {
			reset := d.call(limiter.Reset, 1)
			d.do(d.call(limiter.Take, 5), reset, d.call(limiter.Take, 7), reset)
		}},
		"usage arrives after a reset": {7, func(d *desk) {
			check := d.attempt(5)
			pending := d.shared(d.call(limiter.Take, 3))
			d.do(check, d.call(limiter.Reset, 1), d.call(limiter.Take, 7), d.settlement(check, 50), pending)
		}},
		"usage arrives in the next period": {7, func(d *desk) {
			check := d.attempt(5)
			pending := d.shared(d.call(limiter.Take, 3))
			d.do(check)
			d.pass(40 * time.Minute)
			d.do(d.call(limiter.Take, 7), d.settlement(check, 50), pending)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			c.calls(d)
			d.wantUsed(c.want)
		})
	}
}

func TestFailedWriteRollsItsCallsBack(t *testing.T) {
	d := newDesk(t)
	check := d.attempt(5)
	d.do(check)
	failed := []*Pending{d.begin(d.settlement(check, 9)), d.begin(d.call(limiter.Reset, 1)), d.begin(d.call(limiter.Take, 7))}
	d.write(errDeskFull)
	for _, c := range failed {
		if !errors.Is(c.Err, cluster.ErrInDoubt) || !errors.Is(c.Err, errDeskFull) {
			t.Errorf("operation %d: %v", c.Call.Op, c.Err)
		}
	}
	d.wantUsed(5)
	if _, err := d.Decide(d.now, d.call(limiter.Take, 1), make([]limiter.Result, 1)); !errors.Is(err, ErrDiskSuspect) {
		t.Errorf("the next check: %v, want ErrDiskSuspect", err)
	}
	d.write(nil)
	d.restart()
	d.do(d.settlement(check, 2))
	d.wantUsed(2)
}

func TestFailedCallStaysUnderOneThatWaits(t *testing.T) {
	d := newDesk(t)
	first := d.begin(d.attempt(5))
	repeat := d.begin(d.attempt(5))
	d.Abandon(d.now, first)
	d.write(nil)
	if !repeat.Finished || repeat.Err != nil {
		t.Fatalf("the repeat has not succeeded: %v", repeat.Err)
	}
	d.wantUsed(5)
}

func TestFailedCallDeniesNoOther(t *testing.T) {
	d := newDesk(t)
	large := d.begin(d.call(limiter.Take, 100))
	small := d.begin(d.call(limiter.Take, 1))
	d.Abandon(d.now, large)
	if small == nil || !errors.Is(small.Err, ErrAgain) {
		t.Errorf("the denied call is not decided again: %+v", small)
	}
}

func TestCountSurvivesChangesOfDurability(t *testing.T) {
	d := newDesk(t)
	d.do(d.call(limiter.Take, 5))
	testkit.Must(t, d.options.Table.Do(d.now, d.call(limiter.Take, 7), make([]limiter.Result, 1)))
	d.do(d.call(limiter.Take, 1))
	d.wantUsed(13)
}

func TestRecordAfterACopyHasALaterVersion(t *testing.T) {
	d := newDesk(t)
	first := d.call(limiter.Take, 1)
	p := d.partitionOf(first.Subject)
	d.begin(first)
	d.write(nil)
	d.begin(d.call(limiter.Take, 1))
	if entries := len(d.TakeBatch()); entries != 2 {
		t.Errorf("a lone node's second check writes %d entries, want its counter and its ticket", entries)
	}
	d.Written(d.now, nil)

	copied := d.Stray(d.now, p).version
	d.begin(d.call(limiter.Take, 1))
	if copied.includes(&d.holding(p).version) {
		t.Error("the copy's version claims a later record")
	}
}
