package policy

import (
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

// implyAlgorithm gives a limit that names no algorithm the one that its rate has in a one-line limit.
func (r *specParser) implyAlgorithm() {
	s := r.spec
	written := s.Period
	if s.Rate != "" {
		_, written, _ = splitRate(strings.Join(strings.Fields(s.Rate), " "))
	}
	period, _ := parseLimitPeriod(written) // parseRate reports an invalid one

	switch {
	case s.Rate == "" && s.Period == "":
		r.report("algorithm", "is required: one of %s", strings.Join(algorithmNames(), ", "))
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
