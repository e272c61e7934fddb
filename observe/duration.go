package observe

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/murmurate/murmurate/internal/base/striped"
)

// durationBounds are the upper bounds of the buckets.
var durationBounds = [...]time.Duration{
	time.Microsecond, 2500 * time.Nanosecond, 5 * time.Microsecond,
	10 * time.Microsecond, 25 * time.Microsecond, 50 * time.Microsecond,
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second,
}

// durationCounts has a bucket for each bound, and one beyond.
type durationCounts struct {
	nanoseconds atomic.Uint64
	buckets     [len(durationBounds) + 1]atomic.Uint64
}

// durations is a histogram. Unlike prometheus.Histogram it takes a batch in one step, and
// processors do not contend for it.
type durations struct{ counts striped.Set[durationCounts] }

var durationDesc = prometheus.NewDesc("murmurate_decision_duration_seconds",
	"Time to decide a check, including the call to the key's owner and excluding deliberate waiting.", nil, nil)

// Describe implements prometheus.Collector.
func (*durations) Describe(ch chan<- *prometheus.Desc) { ch <- durationDesc }

// Collect implements prometheus.Collector.
func (d *durations) Collect(ch chan<- prometheus.Metric) {
	var total uint64
	cumulative := make(map[float64]uint64, len(durationBounds))
	for i := range len(durationBounds) + 1 {
		for counts := range d.counts.All {
			total += counts.buckets[i].Load()
		}
		if i < len(durationBounds) {
			cumulative[durationBounds[i].Seconds()] = total
		}
	}
	var seconds float64
	for counts := range d.counts.All {
		seconds += float64(counts.nanoseconds.Load()) / 1e9
	}
	ch <- prometheus.MustNewConstHistogram(durationDesc, total, seconds, cumulative)
}

// CheckDuration records checks that each took the given time to decide.
func (m *Metrics) CheckDuration(took time.Duration, checks int) {
	i := 0
	for i < len(durationBounds) && took > durationBounds[i] {
		i++
	}
	counts := m.durations.counts.Local()
	n := uint64(max(checks, 0))
	counts.buckets[i].Add(n)
	counts.nanoseconds.Add(uint64(max(took, 0)) * n)
}

// CheckCancelled counts one check that its caller canceled before it was decided.
func (m *Metrics) CheckCancelled() { m.cancelled.Inc() }
