package observe

import (
	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/internal/base/striped"
)

// NewTap returns a Tap on m.
func (m *Metrics) NewTap() *Tap { return &Tap{metrics: m} }

// Tap lets the dashboard read the counters of one node, so that a check is not counted twice.
// It is safe for concurrent use.
type Tap struct {
	metrics *Metrics
	checks  [len(results)]striped.Counter
}

// CheckOutcome counts one whole check, as decide.CheckObserver requires.
func (t *Tap) CheckOutcome(outcome string) { t.checks[resultIndex(outcome)].Inc() }

// Counters returns the totals that are not zero. A reload can restart one from zero.
func (t *Tap) Counters() map[activity.Key]uint64 {
	totals := make(map[activity.Key]uint64)
	put := func(k activity.Key, n uint64) {
		if n > 0 {
			totals[k] = n
		}
	}
	for i, result := range results {
		put(activity.Key{Kind: activity.Checks, Name: result}, t.checks[i].Total())
	}
	for _, s := range t.metrics.policies.all() {
		for i, result := range results {
			put(activity.Key{Kind: activity.Decisions, Policy: s.name, Name: result}, sumSources(&s.decisions, i))
		}
		for name, l := range s.limits.Load().byName {
			put(activity.Key{Kind: activity.Denials, Policy: s.name, Name: name}, l.denials.Total())
		}
	}
	bucket := activity.Key{Kind: activity.Latency}
	for i := range len(durationBounds) + 1 {
		bucket.Above = bucket.UpTo
		bucket.UpTo = durationBounds[min(i, len(durationBounds)-1)]
		var n uint64
		for counts := range t.metrics.durations.counts.All {
			n += counts.buckets[i].Load()
		}
		put(bucket, n)
	}
	return totals
}

// sumSources returns the decisions with one result, from all sources.
func sumSources(decisions *striped.Set[decisionCounts], result int) (n uint64) {
	for counts := range decisions.All {
		for source := range counts[result] {
			n += counts[result][source].Load()
		}
	}
	return n
}
