package ledger

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestSingleStepKeepsItsTimes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for range 1000 {
		since := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() + random.Int64N(1e9)
		s := step{since: since, until: since, plan: plan{spills: since%2 == 0}}
		for range 20 { // rounding must not add up
			until := s.until + random.Int64N(1<<random.IntN(36))
			s.until = until
			s = packStep(&s).unpack()
			if s.until != until || s.since > since || since-s.since > (until-since)>>13 || s.spills != (since%2 == 0) {
				t.Fatalf("the step from %d to %d became %+v", since, until, s)
			}
		}
	}
}

func quotaOf(count int64) *limiter.Limit {
	l := deskQuota
	l.Count = count
	l.Soft = true
	return &l
}

// billed returns the periods of the desk's key under a limit.
func (d *desk) billed(l *limiter.Limit) []UsagePeriod {
	peek := chargingAll(d.call(limiter.Peek, 0), l)
	d.answer(peek)
	return d.draft.periods(&peek.Charges[0])
}

func TestClosedPeriodsKeepTheirExcess(t *testing.T) {
	d := newDesk(t)
	for range 3 * detailedPeriods {
		d.do(chargingAll(d.call(limiter.Take, 80), quotaOf(100)), chargingAll(d.call(limiter.Take, 1), quotaOf(20)))
		d.pass(time.Hour)
	}
	periods := d.billed(&deskQuota)
	if len(periods) != 3*detailedPeriods {
		t.Fatalf("%d periods are kept", len(periods))
	}
	for i, p := range periods {
		if p.Used != 81 || p.Count != 20 || p.Excess() != 1 {
			t.Errorf("period %d has %d of %d and an excess of %d, want 81, 20 and 1", i, p.Used, p.Count, p.Excess())
		}
	}
}

// Release 0.4 changes a counter's usage and period, and keeps the fields that it does not know.
func TestChronologyFollowsAnOwnerThatIgnoresIt(t *testing.T) {
	d := newDesk(t)
	d.do(chargingAll(d.call(limiter.Take, 80), quotaOf(100)), chargingAll(d.call(limiter.Take, 5), quotaOf(20)))
	for _, c := range []struct{ used, later, excess int64 }{{90, 0, 10}, {82, 0, 2}, {70, 0, 0}, {85, day, 65}} {
		p := d.billed(&deskQuota)[0]
		p.Used = c.used
		p.End += c.later
		if got := p.Excess(); got != c.excess {
			t.Errorf("%+v: got an excess of %d", c, got)
		}
	}
}

// spilling makes a call one of a limit that spills to another.
func spilling(c *limiter.Call, first, next limiter.Limit) *limiter.Call {
	first.SpillTo = next.Name
	if a := c.Stamp.Adjustment; a != nil {
		a.Units = append(a.Units, a.Units[0])
	}
	return chargingAll(c, &first, &next)
}

func (d *desk) wantSums(first, next limiter.Limit, want [2]int64) {
	d.t.Helper()
	var got [2]int64
	for i, l := range []*limiter.Limit{&first, &next} {
		for _, p := range d.billed(l) {
			got[i] += p.Used
		}
	}
	if got != want {
		d.t.Errorf("the limits have used %v, want %v", got, want)
	}
}

var deskDaily = limiter.Limit{Name: "daily", Algorithm: limiter.Quota, Count: 100, Period: 24 * time.Hour, Durable: true}

func TestRefundOfCreditsThatWereReturned(t *testing.T) {
	d := newDesk(t)
	check := spilling(d.attempt(130), deskQuota, deskDaily)
	d.answer(check)
	d.pass(40 * time.Minute)
	d.answer(spilling(d.adjustment(-20, 0), deskQuota, deskDaily))
	d.answer(spilling(d.settlement(check, 90), deskQuota, deskDaily))
	d.wantSums(deskQuota, deskDaily, [2]int64{70, 0})
}

func TestRefundLeavesWhatSpilledToAnotherPeriod(t *testing.T) {
	d := newDesk(t)
	check := spilling(d.attempt(110), deskDaily, deskQuota)
	d.answer(check)
	d.pass(40 * time.Minute)
	d.answer(spilling(d.call(limiter.Take, 30), deskDaily, deskQuota))
	d.answer(spilling(d.settlement(check, 5), deskDaily, deskQuota))
	d.wantSums(deskDaily, deskQuota, [2]int64{5, 30})
}

func TestReceiptOfRelease04ReturnsItsCredits(t *testing.T) {
	d := newDesk(t)
	check := spilling(d.attempt(130), deskQuota, deskDaily)
	d.answer(check)
	for key, value := range d.stored {
		if info, found := periodInfoOf(value); found && isCounter(key) {
			info.stored = storedChronology{}
			d.stored[key] = value.withPeriodInfo(info)
		} else if kindOf(key) == kindReceipt {
			r := receiptOf(key, value)
			r.charges[0].spilled = 0
			d.stored[key] = r.value()
		}
	}
	d.restart()

	d.answer(spilling(d.call(limiter.Take, 7), deskQuota, deskDaily))
	d.answer(spilling(d.settlement(check, 95), deskQuota, deskDaily))
	d.wantSums(deskQuota, deskDaily, [2]int64{100, 2})
}

func TestEmptiedLifetimeQuotaLeavesNothingForGood(t *testing.T) {
	lifetime := &limiter.Limit{
		Algorithm: limiter.Quota, Count: 100, Period: limiter.MaxPeriod, Durable: true,
		Align: limiter.AlignCalendar, Calendar: limiter.Lifetime,
	}
	d := newDesk(t)
	d.do(chargingAll(d.call(limiter.Take, 5), lifetime), chargingAll(d.adjustment(-5, 0), lifetime))
	for _, want := range []int{1, 0} {
		d.pass(300 * 24 * time.Hour)
		d.Sweep(d.now)
		if got := d.billed(lifetime); len(got) != want {
			t.Errorf("the book has %+v, want %d periods", got, want)
		}
	}
}
