package limiter_test

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func calendarQuota(c limiter.Calendar, anchor int) *limiter.Limit {
	return &limiter.Limit{Algorithm: limiter.Quota, Count: 10, Period: 24 * time.Hour, Align: limiter.AlignCalendar, Calendar: c, Anchor: anchor}
}

func TestSoftLimit(t *testing.T) {
	t.Parallel()
	for name, count := range map[string]int64{"included": 10, "none included": 0} {
		withMoves(t, name, func(m *movingTable) {
			l := calendarQuota(limiter.Year, 0)
			l.Soft = true
			l.Count = count
			for _, step := range []struct {
				op         limiter.Op
				cost, used int64
			}{{limiter.Hold, 25, 25}, {limiter.Confirm, 25, 25}, {limiter.Take, 5, 30}, {limiter.Peek, 99, 30}, {limiter.Take, math.MaxInt64, 1 << 59}} {
				call := callOf(step.op, testSubject, l, step.cost)
				call.Hold = limiter.HoldID{Lo: 1}
				call.Lapse = limiter.MaxLapse
				if r := m.do(call); !r.Allowed || r.Remaining != 0 || r.Excess != step.used-count {
					m.Errorf("%+v: %+v", step, r)
				}
				m.after += 5 * time.Second
			}
		})
	}
}

func TestLifetime(t *testing.T) {
	t.Parallel()
	withMoves(t, "credits", func(m *movingTable) {
		l := calendarQuota(limiter.Lifetime, 0)
		estimate := withReceipt(l, 1, 10)
		m.do(estimate)
		m.do(settlementOf(estimate, 7))
		m.after = 50 * limiter.MaxPeriod
		if r := m.do(callOf(limiter.Take, testSubject, l, 4)); r.Allowed || r.Remaining != 3 {
			m.Errorf("after 50 years: %+v", r)
		}
		l.Count = 20
		if r := m.do(callOf(limiter.Take, testSubject, l, 4)); !r.Allowed || r.Remaining != 9 {
			m.Errorf("after a top-up: %+v", r)
		}
	})
}

func TestBillingPeriods(t *testing.T) {
	t.Parallel()
	zone, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		calendar limiter.Calendar
		anchor   int
		startsAt time.Duration
		at, end  string
	}{
		{limiter.Week, 7, 0, "2026-01-03T23:59:00-05:00", "2026-01-04T00:00:00-05:00"},
		{limiter.Week, 7, 0, "2026-01-04T00:00:00-05:00", "2026-01-11T00:00:00-05:00"},
		{limiter.Week, 4, 9 * time.Hour, "2026-01-01T08:59:00-05:00", "2026-01-01T09:00:00-05:00"},
		{limiter.Month, 31, 9 * time.Hour, "2026-02-28T09:00:00-05:00", "2026-03-31T09:00:00-04:00"},
		{limiter.Quarter, 5, time.Hour, "2026-04-05T00:30:00-04:00", "2026-04-05T01:00:00-04:00"},
		{limiter.Year, 0, time.Hour, "2026-01-01T00:30:00-05:00", "2026-01-01T01:00:00-05:00"},
		{limiter.Day, 0, 150 * time.Minute, "2026-03-08T01:00:00-05:00", "2026-03-08T03:00:00-04:00"}, // 02:30 is skipped
		{limiter.Day, 0, 90 * time.Minute, "2026-11-01T01:10:00-04:00", "2026-11-01T01:30:00-04:00"},
		{limiter.Day, 0, 90 * time.Minute, "2026-11-01T01:10:00-05:00", "2026-11-02T01:30:00-05:00"}, // 01:30 comes twice
	} {
		l := calendarQuota(row.calendar, row.anchor)
		l.Zone = zone
		l.StartsAt = row.startsAt
		at, _ := time.Parse(time.RFC3339, row.at)
		if got := at.Add(l.WindowEnd(limiter.At(at.UnixNano()))).In(zone).Format(time.RFC3339); got != row.end || l.Validate() != nil {
			t.Errorf("%+v ends at %s (%v)", row, got, l.Validate())
		}
	}
}

func TestAnchorChangeKeepsTheOpenWindow(t *testing.T) {
	t.Parallel()
	table := newTable()
	for _, step := range []struct{ day, anchor, remaining, daysLeft int }{{6, 5, 9, 30}, {21, 20, 8, 15}, {36, 20, 9, 15}} {
		at := time.Date(2026, time.January, step.day, 0, 0, 0, 0, time.UTC)
		r := do(t, table, at.UnixNano(), callOf(limiter.Take, testSubject, calendarQuota(limiter.Month, step.anchor), 1))
		if r.Remaining != int64(step.remaining) || r.ResetAfter != time.Duration(step.daysLeft)*24*time.Hour {
			t.Errorf("%+v: %+v", step, r)
		}
	}
}

func TestMoney(t *testing.T) {
	t.Parallel()
	usd := perHour(10)
	eur := perHour(10)
	images := perHour(10)
	usd.Unit = limiter.Money
	usd.UnitName = "usd"
	eur.Unit = limiter.Money
	eur.UnitName = "eur"
	images.Unit = limiter.Custom
	images.UnitName = "images"
	if usd.Tag() == eur.Tag() || images.Tag() != perHour(10).Tag() {
		t.Error("a currency must change the counter, and a label must not")
	}
	if usd.UnitLabel() != "micro-usd" || images.UnitLabel() != "images" {
		t.Errorf("the labels are %s and %s", usd.UnitLabel(), images.UnitLabel())
	}
	full := limiter.NewTestTable(limiter.TableOptions{MaxKeys: 1})
	call := callOf(limiter.Take, testSubject, usd, 1)
	take(t, full, eur, 0, 1)
	if err := full.Do(limiter.At(epoch), call, make([]limiter.Result, 1)); !errors.Is(err, limiter.ErrFull) || call.Lendable() {
		t.Errorf("a full table answers %v; lendable: %t", err, call.Lendable())
	}
}

func TestInvalidBillingFields(t *testing.T) {
	t.Parallel()
	for field, changes := range map[string][]func(*limiter.Limit){
		"unit": {
			func(l *limiter.Limit) {
				l.Unit = limiter.Money
				l.UnitName = "USD"
			},
			func(l *limiter.Limit) { l.Unit = limiter.Custom },
			func(l *limiter.Limit) { l.UnitName = "usd" },
			func(l *limiter.Limit) {
				l.Algorithm = limiter.SlidingLog
				l.Unit = limiter.Money
				l.UnitName = "usd"
			},
		},
		"notify_at": {
			func(l *limiter.Limit) { l.NotifyAt = limiter.Thresholds{101} },
			func(l *limiter.Limit) { l.NotifyAt = limiter.Thresholds{80, 80} },
			func(l *limiter.Limit) { l.NotifyAt = limiter.Thresholds{0, 80} },
			func(l *limiter.Limit) {
				l.Soft = true
				l.NotifyAt = limiter.Thresholds{1001}
			},
		},
		"starts_at": {
			func(l *limiter.Limit) { l.StartsAt = 24 * time.Hour },
			func(l *limiter.Limit) { l.StartsAt = -time.Hour },
			func(l *limiter.Limit) { l.StartsAt = time.Second },
			func(l *limiter.Limit) {
				l.Calendar = limiter.Hour
				l.StartsAt = time.Minute
			},
		},
		"soft": {func(l *limiter.Limit) {
			l.Algorithm = limiter.TokenBucket
			l.Soft = true
		}},
		"anchor": {func(l *limiter.Limit) { l.Anchor = 8 }},
		"period": {func(l *limiter.Limit) {
			l.Algorithm = limiter.FixedWindow
			l.Calendar = limiter.Lifetime
		}},
	} {
		for _, change := range changes {
			l := calendarQuota(limiter.Week, 0)
			change(l)
			if err := l.Validate(); err == nil || !strings.Contains(err.Error(), field+": ") {
				t.Errorf("%+v: %v, want an error about %s", l, err, field)
			}
		}
	}
}
