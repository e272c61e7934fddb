package wire

import (
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// LimitSpec returns the spec whose Limit method gives l again.
func LimitSpec(l *limiter.Limit) policy.LimitSpec {
	spec := policy.LimitSpec{
		Name:      l.Name,
		Counter:   l.Counter,
		Algorithm: l.Algorithm.String(),
		Count:     &l.Count,
	}
	if l.Algorithm == limiter.Concurrency {
		spec.TTL = FormatPeriod(l.Period)
		return spec
	}
	spec.Period = FormatPeriod(l.Period)
	if l.Unit != limiter.Requests {
		spec.Unit = l.Unit.String()
	}
	if l.Durable || l.Algorithm == limiter.Quota {
		spec.Durable = &l.Durable
	}
	if l.Burst > 0 {
		spec.Burst = &l.Burst
	}
	if !l.Algorithm.Windowed() {
		return spec
	}
	switch l.Align {
	case limiter.AlignEpoch:
		spec.Align = "epoch"
	case limiter.AlignFirst:
		spec.Align = "first"
	case limiter.AlignCalendar:
		spec.Align, spec.Period = "calendar", calendarNames[l.Calendar]
		if l.Zone != nil {
			spec.Timezone = l.Zone.String()
		}
		if l.Anchor > 0 {
			spec.Anchor = new(int64(l.Anchor))
		}
	}
	return spec
}

var calendarNames = map[limiter.Calendar]string{
	limiter.Minute: "minute", limiter.Hour: "hour", limiter.Day: "day",
	limiter.Week: "week", limiter.Month: "month", limiter.Year: "year",
}

// FormatPeriod formats d without the zero parts of time.Duration's form, such as
// "24h" for "24h0m0s".
func FormatPeriod(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}
