package metrics

import "time"

// Kind says what a counter counts. Its values travel between nodes.
type Kind string

const (
	// Checks counts whole checks. Name is the outcome.
	Checks Kind = "checks"
	// Decisions counts the decisions of Policy. Name is the outcome.
	Decisions Kind = "decisions"
	// Denials counts the denials of the limit Name of Policy.
	Denials Kind = "denials"
	// Latency counts the checks that took longer than Above, and at most UpTo. The two are
	// equal for the last bucket, which has no upper bound.
	Latency Kind = "latency"
)

// Key names a counter.
type Key struct {
	Kind   Kind          `json:"kind"`
	Policy string        `json:"policy,omitempty"`
	Name   string        `json:"name,omitempty"`
	Above  time.Duration `json:"above,omitempty"`
	UpTo   time.Duration `json:"up_to,omitempty"`
}

// NewTap returns a Tap on m.
func (m *Metrics) NewTap() *Tap { return &Tap{metrics: m} }

// Tap lets the dashboard read the counters of one node, so that a check is not counted twice.
// It is safe for concurrent use.
type Tap struct {
	metrics *Metrics
	checks  [len(results)]counter
}

// CheckOutcome counts one whole check, as decide.CheckObserver requires.
func (t *Tap) CheckOutcome(outcome string) { t.checks[resultIndex(outcome)].inc() }

// Counters returns the totals that are not zero. A reload can restart one from zero.
func (t *Tap) Counters() map[Key]uint64 {
	totals := make(map[Key]uint64)
	put := func(k Key, n uint64) {
		if n > 0 {
			totals[k] = n
		}
	}
	for i, result := range results {
		put(Key{Kind: Checks, Name: result}, t.checks[i].total())
	}
	for _, s := range t.metrics.policies.all() {
		for i, result := range results {
			put(Key{Kind: Decisions, Policy: s.name, Name: result}, sumSources(&s.decisions, i))
		}
		for name, l := range s.limits.Load().byName {
			put(Key{Kind: Denials, Policy: s.name, Name: name}, l.denials.total())
		}
	}
	bucket := Key{Kind: Latency}
	for i := range len(durationBounds) + 1 {
		bucket.Above = bucket.UpTo
		bucket.UpTo = durationBounds[min(i, len(durationBounds)-1)]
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
