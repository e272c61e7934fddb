package policy

import (
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

func (r *specParser) parseAlgorithm() {
	got := r.spec.Algorithm
	if got == "" {
		r.implyAlgorithm()
		return
	}
	var ok bool
	r.limit.Algorithm, ok = limiter.ParseAlgorithm(keyword(got))
	if !ok {
		names := algorithmNames()
		r.report("algorithm", "must be one of %s, got %q%s", strings.Join(names, ", "), clip(got), didYouMean(got, names))
	}
}

// calendarSettings are those of a limit that only a calendar window can have.
var calendarSettings = []string{"timezone", "anchor", "starts_at"}

// implyAlgorithm gives a limit that names no algorithm the one that its rate has in a one-line limit.
func (r *specParser) implyAlgorithm() {
	s := r.spec
	written := s.Period
	if s.Rate != "" {
		_, written, _ = splitRate(strings.Join(strings.Fields(s.Rate), " "))
	}
	period, _ := parseLimitPeriod(written) // parseRate reports an invalid one

	unit, _ := ParseUnit(s.Unit)
	calendarSetting := slices.IndexFunc(calendarSettings, s.has)

	switch {
	case s.Rate == "" && s.Period == "":
		r.report("algorithm", "is required: one of %s", strings.Join(algorithmNames(), ", "))
	case unit == limiter.Money && !s.has("burst"):
		r.report("algorithm", "is required for money: write quota for a budget by the calendar, or sliding_window")
	case calendarSetting >= 0:
		r.report("algorithm", "is required with %s: write quota to count by the calendar", calendarSettings[calendarSetting])
	case period.Length > day:
		// A sliding log for 1000/month would neither start on the first of the month nor outlast a restart.
		r.report("algorithm", "is required for a period above a day: write quota to count by the calendar, or sliding_log to count in any interval of that length")
	case s.has("burst"):
		r.limit.Algorithm = limiter.TokenBucket
	default:
		r.limit.Algorithm = limiter.SlidingLog
	}
}

func algorithmNames() []string {
	var names []string
	for _, a := range limiter.Algorithms() {
		names = append(names, a.String())
	}
	return names
}
