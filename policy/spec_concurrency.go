package policy

import "github.com/murmurate/murmurate/limiter"

// parseConcurrency sets the count and the TTL of a concurrency limit, which has no rate.
func (r *specParser) parseConcurrency() {
	s := r.spec
	switch count, hasCount := r.parseCount("count", s.Count, s.text.count); {
	case s.Rate != "":
		r.report("rate", "a concurrency limit has no rate: write count, and ttl for how long a holder may go without renewing")
	case !hasCount:
		r.report("count", "is required: the maximum number of requests in flight")
	default:
		r.limit.Count = count
	}
	if s.Period != "" {
		r.report("period", "a concurrency limit has no period: write ttl for how long a holder may go without renewing")
	}
	if s.Align != "" {
		r.report("align", "only fixed_window and quota have windows to align")
	}
	r.limit.Period = limiter.DefaultTTL
	if s.TTL == "" {
		return
	}
	ttl, err := ParsePeriod(s.TTL)
	if err != nil {
		r.report("ttl", "%v", err)
		return
	}
	r.limit.Period = ttl.Length
}
