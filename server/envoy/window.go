package envoy

import (
	"slices"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

// wireUnits maps a rules.Unit to Envoy's.
var wireUnits = []rls.RateLimitResponse_RateLimit_Unit{
	rules.Second: rls.RateLimitResponse_RateLimit_SECOND,
	rules.Minute: rls.RateLimitResponse_RateLimit_MINUTE,
	rules.Hour:   rls.RateLimitResponse_RateLimit_HOUR,
	rules.Day:    rls.RateLimitResponse_RateLimit_DAY,
	rules.Week:   rls.RateLimitResponse_RateLimit_WEEK,
	rules.Month:  rls.RateLimitResponse_RateLimit_MONTH,
	rules.Year:   rls.RateLimitResponse_RateLimit_YEAR,
}

// unitOf is the inverse of wireUnits.
func unitOf(wire rls.RateLimitResponse_RateLimit_Unit) (rules.Unit, bool) {
	i := slices.Index(wireUnits, wire)
	return rules.Unit(max(i, 0)), i > 0
}

// window is the period of a limit: a calendar month, or a number of units counted from the Unix
// epoch.
type window struct {
	unit     rules.Unit
	units    uint32
	calendar bool
}

func (s *settings) window(unit rules.Unit, units uint32) window {
	return window{unit, units, s.CalendarMonths && unit == rules.Month && units == 1}
}

// length is nominal for a calendar month.
func (w window) length() time.Duration { return w.unit.Duration() * time.Duration(w.units) }

// id tells windows apart in a counter's name. Sixty seconds are the same window as a minute.
func (w window) id() uint64 {
	if w.calendar {
		return 0
	}
	return uint64(w.length() / time.Second)
}

// expiry ends a plain counter with the window.
func (w window) expiry() keyspace.Expiry {
	if w.calendar {
		return keyspace.Expiry{When: keyspace.ExpireAtMonthEnd}
	}
	return keyspace.Expiry{When: keyspace.ExpireAtWindowEnd, Millis: w.length().Milliseconds()}
}

// limit returns the limit that has the same windows.
func (w window) limit(amount uint32) *limiter.Limit {
	l := &limiter.Limit{Algorithm: limiter.FixedWindow, Count: int64(amount), Period: w.length()}
	if w.calendar {
		l.Align = limiter.AlignCalendar
		l.Calendar = limiter.Month
	}
	return l
}

// rest returns the time from now to the end of the window.
func (w window) rest(now time.Time) time.Duration {
	if w.calendar {
		year, month, _ := now.UTC().Date()
		return time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC).Sub(now)
	}
	return w.length() - time.Duration(now.UnixNano())%w.length()
}

// wholeSeconds rounds up, to at least 1.
func wholeSeconds(d time.Duration) int64 { return int64(max(d-1, 0)/time.Second) + 1 }
