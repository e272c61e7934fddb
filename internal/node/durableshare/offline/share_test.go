package offline

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

var (
	daily = limiter.Limit{
		Algorithm: limiter.Quota, Count: 60, Period: 24 * time.Hour, Align: limiter.AlignCalendar, Calendar: limiter.Day, Durable: true,
	}
	errLost = errors.New("lost")
)

// trial is the share of one of three nodes, with its disk and a real owner.
type trial struct {
	*Machine
	t       *testing.T
	now     limiter.Instant
	records map[string][]byte
	owner   *ledger.Machine
	starts  uint64
}

func newTrial(t *testing.T) *trial {
	s := &trial{t: t, now: limiter.At(time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC).UnixNano()), records: make(map[string][]byte)}
	s.owner = ledger.New(ledger.Options{Table: limiter.NewNodeTable(limiter.TableOptions{}), Partitions: 2, Alone: true, MaxCalls: 1 << 20})
	s.restart()
	return s
}

func (s *trial) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *trial) restart() {
	s.starts++
	var err error
	s.Machine, err = Open(s.now, Options{Partitions: 2, Sender: s.starts << 32}, s.records)
	s.must(err)
}

func (s *trial) wait(d time.Duration) { s.now = limiter.At(s.now.Wall + int64(d)) }

func (s *trial) write() {
	for key, value := range s.StartWrite() {
		s.records[key] = value
		if value == nil {
			delete(s.records, key)
		}
	}
	s.EndWrite(nil)
}

func callFor(op limiter.Op, cost int64) *limiter.Call {
	return &limiter.Call{Op: op, Subject: limiter.Subject{Hi: 1, Lo: 2}, Charges: []limiter.Charge{{Limit: &daily, Tag: daily.Tag(), Cost: cost}}}
}

func take(cost int64) *limiter.Call { return callFor(limiter.Take, cost) }

func (s *trial) withID(call *limiter.Call) *limiter.Call {
	call.ID = limiter.CallID{Hi: 7, Lo: 8}
	call.Receipt = limiter.ReceiptID{Hi: 7, Lo: uint64((time.Duration(s.now.Wall) + limiter.ReceiptLife).Milliseconds())}
	return call
}

func (s *trial) claim(call *limiter.Call) (*Claim, limiter.Result) {
	results := make([]limiter.Result, 1)
	claim, err := s.Check(s.now, Check{Call: call, Nodes: 3}, results)
	s.must(err)
	return claim, results[0]
}

func (s *trial) admit(claim *Claim) {
	s.Keep(s.now, claim, new(limiter.Call))
	s.write()
	s.Admit(claim)
}

func (s *trial) check(call *limiter.Call) limiter.Result {
	claim, result := s.claim(call)
	if claim != nil {
		s.admit(claim)
	}
	return result
}

func (s *trial) wantAdmits(want int) {
	s.t.Helper()
	got := 0
	for got <= want && s.check(take(1)).Allowed {
		got++
	}
	if got != want {
		s.t.Fatalf("the share admitted %d calls, want %d", got, want)
	}
}

func (s *trial) atOwner(call *limiter.Call) []limiter.Result {
	results := make([]limiter.Result, 1)
	_, err := s.owner.Decide(s.now, call, results)
	s.must(err)
	return results
}

// send has the owner apply the next batch, and gives the share outcome as the answer.
func (s *trial) send(outcome error) []limiter.Job {
	b := s.Next(s.now)
	for i := range b.Jobs {
		b.Jobs[i].Results = s.atOwner(b.Jobs[i].Call)
		b.Jobs[i].Err = outcome
	}
	s.Answered(s.now, b)
	return b.Jobs
}

// wantUsed delivers all pending calls, and compares the owner's count.
func (s *trial) wantUsed(want int64) {
	s.t.Helper()
	for range 2*s.Pending() + 1 {
		s.send(nil)
		s.write()
	}
	r := s.atOwner(callFor(limiter.Peek, 0))[0]
	if got := daily.Count - r.Remaining + r.Excess; got != want || s.Pending() > 0 {
		s.t.Fatalf("the owner counts %d with %d calls pending, want %d", got, s.Pending(), want)
	}
}

func TestShareRenewsUntilTheLimitIsSpent(t *testing.T) {
	s := newTrial(t)
	s.atOwner(take(5))
	used := int64(5)
	for _, want := range []int{20, 20, 15, 0} {
		s.wantAdmits(want)
		s.restart()
		s.wantAdmits(0)
		used += int64(want)
		s.wantUsed(used)
		s.restart()
	}
	s.wait(24 * time.Hour)
	s.wantUsed(0)
	if len(s.records) > 0 {
		t.Errorf("%d records outlive their period", len(s.records))
	}
}

func TestShareRenewsWithoutARestart(t *testing.T) {
	s := newTrial(t)
	s.wantAdmits(20)
	s.wantUsed(20)
	s.wantAdmits(20)
}

func TestShareAsksForNoRetryOfACostAboveTheLimit(t *testing.T) {
	credits := daily
	credits.Counter = "credits"
	allowance := daily
	allowance.SpillTo = credits.Counter
	for _, c := range []struct {
		limits []*limiter.Limit
		cost   int64
		want   time.Duration
	}{
		{[]*limiter.Limit{&daily}, 60, time.Minute},
		{[]*limiter.Limit{&daily}, 61, limiter.Never},
		{[]*limiter.Limit{&allowance, &credits}, 120, time.Minute},
		{[]*limiter.Limit{&allowance, &credits}, 121, limiter.Never},
	} {
		s := newTrial(t)
		s.check(take(1)) // a first call may exceed the share
		call := take(c.cost)
		call.Charges = nil
		for _, limit := range c.limits {
			call.Charges = append(call.Charges, limiter.Charge{Limit: limit, Tag: limit.Tag(), Cost: c.cost})
		}

		results := make([]limiter.Result, len(c.limits))
		testkit.Value(s.Check(s.now, Check{Call: call, Nodes: 3}, results))
		for _, r := range results {
			if r.Allowed || r.RetryAfter != c.want {
				t.Errorf("cost %d: got %+v, want a retry after %v", c.cost, r, c.want)
			}
		}
	}
}

func TestShareFollowsWhatTheOwnerSaid(t *testing.T) {
	s := newTrial(t)
	s.Heard(s.now, take(57), s.atOwner(take(57)))
	s.wantAdmits(3)
	s.wantUsed(60)
	reset := callFor(limiter.Reset, 0)
	s.Heard(s.now, reset, s.atOwner(reset))
	s.wantAdmits(20)
}

func TestCrashWhileSendingChargesOnce(t *testing.T) {
	for rounds := range 3 {
		s := newTrial(t)
		s.check(take(4))
		for range rounds {
			s.write()
			s.send(errLost)
		}
		s.restart()
		s.wantUsed(4)
	}
}

func TestRepeatGetsTheFirstReceipt(t *testing.T) {
	s := newTrial(t)
	first := s.withID(take(15))
	s.check(first)
	for range 2 { // while it is pending, and afterwards
		s.wait(time.Minute)
		s.restart()
		repeat := s.withID(take(15))
		if r := s.check(repeat); !r.Allowed || repeat.Receipt.First(&r) != first.Receipt {
			t.Fatalf("got %+v, want the first receipt", r)
		}
		if r := s.check(s.withID(take(1))); r.Allowed || !r.Repeated {
			t.Fatalf("got %+v for another cost, want a refusal", r)
		}
		s.wantUsed(15)
	}
	s.wait(9 * time.Minute)
	s.check(s.withID(take(2)))
	s.wantUsed(17)
}

func TestRepeatOutlivesACanceledAttempt(t *testing.T) {
	s := newTrial(t)
	held, _ := s.claim(s.withID(take(3)))
	repeat, _ := s.claim(s.withID(take(3)))
	s.Cancel(held)
	s.admit(repeat)
	s.wantAdmits(17)
	s.wantUsed(20)
}

func TestUsageBeforeAResetIsNotChargedAfterIt(t *testing.T) {
	s := newTrial(t)
	s.check(take(5))
	s.wait(time.Microsecond)
	s.atOwner(callFor(limiter.Reset, 0))
	s.check(take(2))
	s.wantUsed(2)
}

func TestUsageStaysInItsPeriod(t *testing.T) {
	for _, c := range []struct {
		delay time.Duration
		want  int64
	}{{0, 5}, {time.Second, 0}} {
		s := newTrial(t)
		s.wait(12*time.Hour - time.Millisecond)
		s.check(take(5))
		s.wait(c.delay)
		s.wantUsed(c.want)
	}
}

func TestManyChecksAreMerged(t *testing.T) {
	s := newTrial(t)
	call := take(1)
	call.Charges[0].Limit = new(daily)
	call.Charges[0].Limit.Soft = true
	const checks = 3 * mergeStep
	for range checks {
		s.check(call)
	}
	s.restart()
	if s.Pending() > mergeStep {
		t.Errorf("%d calls are pending, want at most %d", s.Pending(), mergeStep)
	}
	s.wantUsed(checks)
}

// void has the owner charge a check, and voids it.
func (s *trial) void() *limiter.Call {
	call := take(9)
	call.Stamp = &limiter.Stamp{Ticket: limiter.Ticket{Slot: 3, Number: 1}, CheckedAt: s.now.Wall, Scope: limiter.CounterScope{Policy: 4}, Label: "plan"}
	s.atOwner(call)
	call.Op = limiter.Refund
	s.must(s.Void(s.now, call))
	return call
}

func TestVoidIsStoredWithTheNextCheckAndGoesFirst(t *testing.T) {
	s := newTrial(t)
	void := s.void()
	s.check(take(9))
	s.restart()
	for range 2 {
		jobs := s.send(errLost)
		if len(jobs) != 1 || !reflect.DeepEqual(jobs[0].Call.Stamp, void.Stamp) {
			t.Fatalf("sent %+v, want only the void", jobs)
		}
		s.write()
		s.wait(time.Second)
	}
	s.wantUsed(9)
}

func TestVoidNeedsNoDisk(t *testing.T) {
	s := newTrial(t)
	s.void()
	s.StartWrite()
	s.EndWrite(errLost)
	if len(s.send(nil)) != 1 {
		t.Error("the void was not sent")
	}
	s.wantUsed(0)
}

func TestVoidsAreBoundedAndExpire(t *testing.T) {
	s := newTrial(t)
	void := s.void()
	for range maxVoids - 1 {
		s.must(s.Void(s.now, void))
	}
	if err := s.Void(s.now, void); !errors.Is(err, ErrFull) {
		t.Errorf("got %v, want ErrFull", err)
	}
	s.wait(24 * time.Hour)
	if len(s.send(nil)) > 0 || s.Pending() > 0 {
		t.Error("voids remain after a day")
	}
}

func TestRecordsOfEarlierReleases(t *testing.T) {
	s := newTrial(t)
	end := uint64(periodEnd(&daily, s.now.Wall))
	put := func(kind, flags byte, id, number uint64, cost, extra int64) {
		value, err := limiter.AppendLimit(codec.AppendWords([]byte{flags}, number, number, daily.Tag(), uint64(cost), uint64(extra), end), &daily)
		s.must(err)
		s.records[string(codec.AppendWords([]byte{kind}, 1, 2, id, id))] = value
	}
	deliver := func(receipt, number uint64, cost int64) {
		call := callFor(limiter.Confirm, cost)
		call.Purpose = limiter.ForReconcile
		call.Number = limiter.UnpackBatchNumber(struct{ Hi, Lo uint64 }{number, number})
		call.Receipt = limiter.ReceiptID{Hi: receipt, Lo: receipt}
		s.atOwner(call)
	}
	put('e', 0, 1, 0, 1, 0)
	put('p', 8, 2, 0, 2, 0)  // with an ID
	put('e', 3, 3, 0, 9, -5) // settled
	put('e', 7, 4, 0, 6, 2)  // only the settlement is pending
	deliver(4, 64, 6)
	put('e', 0, 5, 65, 3, 0) // sent, but not answered
	deliver(0, 65, 3)
	s.records[string(codec.AppendWords([]byte{'c'}, 1, 2, daily.Tag(), uint64(limiter.Quota)))] = codec.AppendWords(nil, 18, end)

	s.restart()
	s.restart() // before the converted records are written
	s.write()
	s.restart()
	s.wantAdmits(8)
	s.wantUsed(26)
}

func TestTruncatedRecordIsRefused(t *testing.T) {
	s := newTrial(t)
	s.void()
	s.write()
	for key, value := range s.records {
		for n := range value {
			if _, err := Open(s.now, s.o, map[string][]byte{key: value[:n]}); err == nil {
				t.Errorf("%d of %d bytes were accepted", n, len(value))
			}
		}
	}
}

func TestFloodFillsTheShareOnlyForItsPolicy(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	s := newTrial(t)
	check := func(group uint32, key uint64) error {
		call := take(1)
		call.Subject.Hi = key
		call.Charges[0].Group = group
		call.Stamp = &limiter.Stamp{Scope: limiter.CounterScope{Policy: uint64(group)}}
		claim, err := s.Check(s.now, Check{Call: call, Nodes: 3}, make([]limiter.Result, 1))
		if err == nil {
			s.admit(claim)
		}
		return err
	}
	for key := range uint64(maxRecords) {
		s.must(check(1, key))
	}
	wantRoomOnlyForOthers := func() {
		t.Helper()
		if err := check(1, maxRecords); !errors.Is(err, ErrFull) {
			t.Errorf("the flooded policy got %v, want ErrFull", err)
		}
		for key := range uint64(100) {
			s.must(check(2, 2*maxRecords+key))
		}
	}
	wantRoomOnlyForOthers()
	s.restart()
	wantRoomOnlyForOthers()
}
