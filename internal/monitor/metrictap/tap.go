package metrictap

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

// Tap reads the counters of one node. It is safe for concurrent use.
type Tap interface {
	// CheckOutcome counts one whole check, as decide.CheckObserver requires.
	CheckOutcome(outcome string)
	// Counters returns the totals that are not zero. A reload can restart one from zero.
	Counters() map[Key]uint64
}

// New returns a Tap on a *observe.Metrics. Package observe sets it.
var New func(metrics any) Tap

// Sample is the current value of one series.
type Sample struct {
	Name, Help string
	// Counter is false for a gauge.
	Counter bool
	// Label is empty for a metric without labels.
	Label, LabelValue string
	Value             float64
}

// Export adds what samples returns to each scrape of a *observe.Metrics. Package observe sets it.
var Export func(metrics any, samples func() []Sample)
