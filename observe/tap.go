package observe

import (
	"github.com/murmurate/murmurate/internal/monitor/metrictap"
)

func init() {
	metrictap.New = func(metrics any) metrictap.Tap { return &tap{metrics: metrics.(*Metrics)} }
}

// tap implements metrictap.Tap.
type tap struct {
	metrics *Metrics
	checks  [len(results)]counter
}

func (t *tap) CheckOutcome(outcome string) { t.checks[resultIndex(outcome)].inc() }

func (t *tap) Counters() map[metrictap.Key]uint64 {
	totals := make(map[metrictap.Key]uint64)
	put := func(k metrictap.Key, n uint64) {
		if n > 0 {
			totals[k] = n
		}
	}
	for i, result := range results {
		put(metrictap.Key{Kind: metrictap.Checks, Name: result}, t.checks[i].total())
	}
	for _, s := range t.metrics.policies.all() {
		for i, result := range results {
			put(metrictap.Key{Kind: metrictap.Decisions, Policy: s.name, Name: result}, sumSources(&s.decisions, i))
		}
		for name, l := range s.limits.Load().byName {
			put(metrictap.Key{Kind: metrictap.Denials, Policy: s.name, Name: name}, l.denials.total())
		}
	}
	bucket := metrictap.Key{Kind: metrictap.Latency}
	for i := range len(durationBounds) + 1 {
		bucket.Above, bucket.UpTo = bucket.UpTo, durationBounds[min(i, len(durationBounds)-1)]
		var n uint64
		for counts := range t.metrics.durations.counts.all {
			n += counts.buckets[i].Load()
		}
		put(bucket, n)
	}
	return totals
}

// sumSources returns the decisions with one result, from all sources.
func sumSources(decisions *striped[decisionCounts], result int) (n uint64) {
	for counts := range decisions.all {
		for source := range counts[result] {
			n += counts[result][source].Load()
		}
	}
	return n
}
