package policy

import (
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestLimitLike(t *testing.T) {
	t.Parallel()
	zone := time.FixedZone("UTC-3", -3*3600)
	bucket := limiter.Limit{Name: "burst", Algorithm: limiter.TokenBucket, Count: 20, Period: time.Second, Burst: 40}
	monthly := limiter.Limit{
		Name: "month", Algorithm: limiter.FixedWindow, Count: 1000, Period: 30 * day,
		Align: limiter.AlignCalendar, Calendar: limiter.Month, Zone: zone, Anchor: 5,
	}
	plan := monthly
	plan.Name = "plan"
	plan.Algorithm = limiter.Quota
	plan.Unit = limiter.Bytes
	plan.Durable = true
	first := limiter.Limit{Name: "trial", Algorithm: limiter.FixedWindow, Count: 50, Period: 7 * day, Align: limiter.AlignFirst}
	of := func(l limiter.Limit, change func(l *limiter.Limit)) limiter.Limit {
		change(&l)
		return l
	}
	slots := limiter.Limit{Name: "slots", Algorithm: limiter.Concurrency, Count: 5, Period: 90 * time.Second}
	for _, c := range []struct {
		text string
		own  limiter.Limit
		want limiter.Limit
	}{
		{`{"name":"burst","rate":"200/s"}`, bucket, of(bucket, func(l *limiter.Limit) {
			l.Count = 200
			l.Burst = 0
		})},
		{`{"name":"burst","rate":"200/s","burst":300}`, bucket, of(bucket, func(l *limiter.Limit) {
			l.Count = 200
			l.Burst = 300
		})},
		{`{"name":"burst","rate":"200/min","algorithm":"sliding_window"}`, bucket,
			limiter.Limit{Name: "burst", Algorithm: limiter.SlidingWindow, Count: 200, Period: time.Minute}},
		{`{"name":"month","rate":"5000/month"}`, monthly, of(monthly, func(l *limiter.Limit) { l.Count = 5000 })},
		{`{"name":"month","rate":"5000/720h"}`, monthly, of(monthly, func(l *limiter.Limit) { l.Count = 5000 })},
		{`{"name":"month","rate":"5000/month","anchor":9}`, monthly, of(monthly, func(l *limiter.Limit) {
			l.Count = 5000
			l.Anchor = 9
		})},
		{`{"name":"month","rate":"5000/month","timezone":"UTC"}`, monthly, of(monthly, func(l *limiter.Limit) {
			l.Count = 5000
			l.Zone = time.UTC
		})},
		{`{"name":"month","rate":"5000/720h","timezone":"UTC"}`, monthly, of(monthly, func(l *limiter.Limit) {
			l.Count = 5000
			l.Zone = time.UTC
		})},
		{`{"name":"month","rate":"50/day"}`, monthly,
			of(monthly, func(l *limiter.Limit) {
				l.Count = 50
				l.Period = day
				l.Calendar = limiter.Day
				l.Anchor = 0
			})},
		{`{"name":"month","rate":"5000/month","align":"epoch"}`, monthly,
			limiter.Limit{Name: "month", Algorithm: limiter.FixedWindow, Count: 5000, Period: 30 * day}},
		{`{"name":"month","rate":"500/7d","align":"first"}`, monthly,
			limiter.Limit{Name: "month", Algorithm: limiter.FixedWindow, Count: 500, Period: 7 * day, Align: limiter.AlignFirst}},
		{`{"name":"month","rate":"50/h"}`, monthly, limiter.Limit{Name: "month", Algorithm: limiter.FixedWindow, Count: 50, Period: time.Hour}},
		{`{"name":"month","rate":"5000/month","algorithm":"fixed_window"}`, monthly, of(monthly, func(l *limiter.Limit) { l.Count = 5000 })},
		{`{"name":"plan","rate":"50G/month"}`, plan, of(plan, func(l *limiter.Limit) { l.Count = 50_000_000_000 })},
		{`{"name":"plan","rate":"9/month","unit":"tokens","durable":false}`, plan,
			of(plan, func(l *limiter.Limit) {
				l.Count = 9
				l.Unit = limiter.Tokens
				l.Durable = false
				l.InMemory = true
			})},
		{`{"name":"plan","rate":"9/month","algorithm":"fixed_window"}`, plan,
			of(plan, func(l *limiter.Limit) {
				l.Count = 9
				l.Algorithm = limiter.FixedWindow
			})},
		{`{"name":"plan","rate":"9/s","algorithm":"token_bucket"}`, plan,
			limiter.Limit{Name: "plan", Algorithm: limiter.TokenBucket, Count: 9, Period: time.Second, Unit: limiter.Bytes}},
		{`{"name":"slots","count":8}`, slots, of(slots, func(l *limiter.Limit) { l.Count = 8 })},
		{`{"name":"slots","count":8,"ttl":"5s"}`, slots, of(slots, func(l *limiter.Limit) {
			l.Count = 8
			l.Period = 5 * time.Second
		})},
		{`{"name":"slots","count":8,"algorithm":"concurrency"}`, slots, of(slots, func(l *limiter.Limit) { l.Count = 8 })},
		{`{"name":"trial","count":80,"period":"week"}`, first, of(first, func(l *limiter.Limit) { l.Count = 80 })},
		{`{"name":"trial","rate":"200/month"}`, first, of(first, func(l *limiter.Limit) {
			l.Count = 200
			l.Period = 30 * day
		})},
	} {
		s := spec(t, c.text)
		got, err := s.LimitLike(&c.own)
		if err != nil || got != c.want {
			t.Errorf("%s: %+v, want %+v (%v)", c.text, got, c.want, err)
		}
		if s.Algorithm != "" && !strings.Contains(c.text, s.Algorithm) {
			t.Errorf("%s was changed", c.text)
		}
	}
	bad := spec(t, `{"name":"month","rate":"5000","burst":3}`)
	if _, err := bad.LimitLike(&monthly); strings.Join(errorLines(t, err), "; ") != `rate: must be COUNT/PERIOD such as 100/1m, 20/s or 5000/day, got "5000"; burst: only token_bucket and leaky_bucket have a burst` {
		t.Errorf("%v", err)
	}
}
