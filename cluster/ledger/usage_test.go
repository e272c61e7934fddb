package ledger

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

var listedScope = limiter.CounterScope{Policy: 9}

// listed makes a call one of a policy that stores keys, and keeps usage for a day.
func listed(c *limiter.Call) *limiter.Call {
	c.Stamp.Scope = listedScope
	c.Stamp.Listing = limiter.Listing{Key: "acme", Keep: day}
	return c
}

// wantPeriods compares the usage of the desk's key, as hour=used for each period.
func (d *desk) wantPeriods(want string) {
	d.t.Helper()
	r := UsageReader{Scope: listedScope, Limits: map[uint64]*limiter.Limit{deskQuota.Tag(): &deskQuota}}
	var got []string
	for p := range d.holdings {
		r.Copy(d.Machine, d.now, p)
		for a := range r.Accounts {
			for _, period := range a.Periods {
				got = append(got, fmt.Sprint(time.Unix(0, period.Start).UTC().Hour(), "=", period.Used))
			}
		}
	}
	if strings.Join(got, " ") != want {
		d.t.Errorf("the periods are %v, want %s", got, want)
	}
}

func TestLateCallsChangeThePeriodOfTheirCheck(t *testing.T) {
	// Each case returns the calls that arrive in the next period.
	for name, c := range map[string]struct {
		want  string
		calls func(d *desk) []*limiter.Call
	}{
		"a settlement and its repeat": {"0=9", func(d *desk) []*limiter.Call {
			check := listed(d.attempt(5))
			d.do(check)
			return []*limiter.Call{d.settlement(check, 8), d.settlement(check, 8)}
		}},
		"a void": {"0=1", func(d *desk) []*limiter.Call {
			check := listed(d.call(limiter.Take, 5))
			d.do(check)
			return []*limiter.Call{d.void(check), d.void(check)}
		}},
		"a share's check and its refund": {"0=3", func(d *desk) []*limiter.Call {
			check := d.shared(d.attempt(5))
			return []*limiter.Call{check, check, d.settlement(check, 2)}
		}},
		"a settlement that overtakes its check": {"0=3", func(d *desk) []*limiter.Call {
			check := d.shared(d.attempt(5))
			return []*limiter.Call{d.settlement(check, 2), check}
		}},
		"calls from before a reset": {"0=4", func(d *desk) []*limiter.Call {
			check := listed(d.attempt(5))
			shared := d.shared(d.call(limiter.Take, 20))
			d.do(check, listed(d.call(limiter.Reset, 0)), listed(d.call(limiter.Take, 4)))
			return []*limiter.Call{d.settlement(check, 8), shared}
		}},
		"a settlement of a check after a reset": {"0=8", func(d *desk) []*limiter.Call {
			d.do(listed(d.call(limiter.Reset, 0)))
			check := listed(d.attempt(5))
			d.do(check)
			return []*limiter.Call{d.settlement(check, 8)}
		}},
	} {
		for _, next := range []string{"", " 1=50"} {
			t.Run(name+next, func(t *testing.T) {
				d := newDesk(t)
				d.do(listed(d.call(limiter.Take, 1)))
				late := c.calls(d)
				d.pass(35 * time.Minute)
				d.Sweep(d.now)
				if next != "" {
					d.do(listed(d.call(limiter.Reset, 0)), listed(d.call(limiter.Take, 50)))
				}
				for _, call := range late {
					d.do(listed(call))
				}
				d.wantPeriods(c.want + next)
			})
		}
	}
}

// useHours charges one cost in each of the following hours.
func (d *desk) useHours(costs ...int64) {
	for _, cost := range costs {
		d.do(listed(d.call(limiter.Take, cost)))
		d.pass(time.Hour)
	}
}

func TestClosedPeriodsExpireWithTheirKey(t *testing.T) {
	d := newDesk(t)
	d.useHours(1, 2, 3)
	after := func(duration time.Duration, want string) {
		t.Helper()
		d.pass(duration)
		d.Sweep(d.now)
		d.write(nil)
		d.wantPeriods(want)
	}
	after(21*time.Hour, "0=1 1=2 2=3")
	after(2*time.Hour, "1=2 2=3")
	d.SetRetention(Retention{Policies: map[uint64]Description{listedScope.Policy: {Keep: 48 * time.Hour}}})
	after(20*time.Hour, "1=2 2=3")
	after(10*time.Hour, "")
	if stored := fmt.Sprint(d.stored); strings.Contains(stored, "acme") {
		t.Errorf("the disk still has the key: %q", stored)
	}
}

func TestClosedPeriodsSurviveAStartWithAWrongClock(t *testing.T) {
	d := newDesk(t)
	d.useHours(1, 2)
	for _, step := range []time.Duration{1000 * time.Hour, -1000 * time.Hour} {
		d.pass(step)
		d.restart()
		d.Sweep(d.now)
		d.write(nil)
	}
	d.wantPeriods("0=1 1=2")
}

func TestCountersOfEarlierReleasesAreListed(t *testing.T) {
	d := newDesk(t)
	d.do(d.call(limiter.Take, 7))
	d.SetRetention(Retention{ByTag: map[uint64]time.Duration{deskQuota.Tag(): time.Hour}})
	d.pass(time.Hour)
	d.Sweep(d.now)
	d.wantPeriods("0=7")
	d.useHours(2)
	d.wantPeriods("0=7 1=2")
}

func TestPeekAtTheEndOfAPeriodKeepsIt(t *testing.T) {
	d := newDesk(t)
	d.do(listed(d.call(limiter.Take, 7)))
	peek := listed(d.call(limiter.Peek, 1))
	end := periodEnd(&deskQuota, d.now.Wall)
	d.now = limiter.At(end - 1)
	testkit.Must(t, d.options.Table.Do(limiter.At(end), peek, make([]limiter.Result, 1))) // with a later reading of the clock
	d.do(peek)
	d.wantPeriods("0=7")
}

func TestMergesAndRestoresKeepThePeriodsOfBothBooks(t *testing.T) {
	for _, restores := range []bool{false, true} {
		for _, swapped := range []bool{false, true} {
			a := newDesk(t)
			b := newDesk(t)
			a.useHours(1, 5, 3, 0)
			b.useHours(2, 4, 0, 6)
			if swapped {
				a, b = b, a
			}
			p := a.partitionOf(a.call(limiter.Peek, 0).Subject)
			if restores {
				entries, err := b.Export(b.now, p)
				testkit.Must(t, err)
				_, err = a.Restore(a.now, p, entries, true, make([]bool, len(entries)))
				testkit.Must(t, err)
			} else {
				other := b.holding(p).Book
				other.version = version{head: Position{Chain: 5, Sequence: 1}}
				a.replace(&a.holding(p).storedBook, combine(&a.holding(p).Book, &other, a.now.Wall, noPolicies))
			}
			a.wantPeriods("0=2 1=5 2=3 3=6")
		}
	}
}

func TestPolicyResetLeavesClosedPeriods(t *testing.T) {
	for resetAgo, want := range map[time.Duration]string{time.Minute: "0=1 1=2", 40 * time.Minute: "0=1"} {
		d := newDesk(t)
		d.useHours(1, 2)
		generation := uint64(time.Unix(0, d.now.Wall).Add(-resetAgo).UnixMilli())
		for range 2 {
			d.SetGenerations(d.now, map[uint64]Resets{listedScope.Policy: {generation}})
			d.pass(time.Minute)
			d.Sweep(d.now)
		}
		if d.Counters() != 0 {
			t.Error("the earlier counter is left")
		}
		d.wantPeriods(want)
	}
}

func TestUsageEntriesAreSmallAndBounded(t *testing.T) {
	monthly := &limiter.Limit{Algorithm: limiter.Quota, Count: 100_000, Period: 30 * 24 * time.Hour, Align: limiter.AlignCalendar, Calendar: limiter.Month, Anchor: 31}
	u := usageEntry{policy: 1 << 63, key: "acme", currency: "usd", later: "more"}
	end := newDesk(t).now.Wall
	for i := range int64(MaxUsagePeriods + 10) {
		end = periodEnd(monthly, end)
		u.add(NewUsagePeriod(monthly, end)).Used = 50_000 + i
		if i != 11 {
			continue
		}
		if v := u.value(); len(v.Extra) > 110 || !reflect.DeepEqual(usageOf(v, nil), u) {
			t.Errorf("a year takes %d bytes, and reads as %+v", len(v.Extra), usageOf(v, nil))
		}
	}
	if got := usageOf(u.value(), nil).periods; !reflect.DeepEqual(got, u.periods[9:]) {
		t.Errorf("%d periods are kept, or not the latest", len(got))
	}
}
