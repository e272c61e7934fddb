package observe

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/murmurate/murmurate/internal/base/striped"
	"github.com/murmurate/murmurate/limiter"
)

// limitSeries are the series of one limit of one policy.
type limitSeries struct {
	denials striped.Counter
	quota   quotaUse
}

// quotaUse is the highest use of a quota by any key, until that key's period ends.
type quotaUse struct {
	seen  atomic.Bool
	ratio atomic.Uint64 // math.Float64bits
	ends  atomic.Int64  // by the clock of the Metrics
	// mu serializes changes. Scrapes and lower uses do not take it.
	mu sync.Mutex
}

// periodSlack is the difference between two ends of a period that is put down to latency and
// to the coarse clock.
const periodSlack = time.Second

// lifetimeShown is how long a use of a lifetime quota counts. Otherwise a top-up would never lower
// the gauge.
const lifetimeShown = time.Hour

// current returns the highest use, which is 0 once its period has ended.
func (q *quotaUse) current(now time.Duration) float64 {
	if now >= time.Duration(q.ends.Load()) {
		return 0
	}
	return math.Float64frombits(q.ratio.Load())
}

// exceededBy reports whether a use is higher than the current one, or as high for longer.
func (q *quotaUse) exceededBy(ratio float64, now, ends time.Duration) bool {
	current := q.current(now)
	return !q.seen.Load() || ratio > current || (ratio == current && ends > time.Duration(q.ends.Load())+periodSlack)
}

func (q *quotaUse) see(ratio float64, now, ends time.Duration) {
	if !q.exceededBy(ratio, now, ends) {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.exceededBy(ratio, now, ends) {
		q.ratio.Store(math.Float64bits(ratio))
		q.ends.Store(int64(ends))
		if !q.seen.Load() {
			q.seen.Store(true)
		}
	}
}

var (
	denialsDesc = prometheus.NewDesc("murmurate_denials_total",
		"Requests that a limit denied, by policy and limit, those in shadow included.", []string{"policy", "limit"}, nil)
	quotaUseDesc = prometheus.NewDesc("murmurate_quota_used_ratio",
		"The highest use of a quota by any one key in its present period, of what this node was asked, by policy and limit; 1 is used up.",
		[]string{"policy", "limit"}, nil)
)

func (l *limitSeries) collect(ch sink, now time.Duration, policyName, name string) {
	if n := l.denials.Total(); n > 0 {
		ch.counter(denialsDesc, n, policyName, name)
	}
	if l.quota.seen.Load() {
		ch.gauge(quotaUseDesc, l.quota.current(now), policyName, name)
	}
}

// Denied counts one limit that denied a request. For inline limits, both labels are InlinePolicy.
func (m *Metrics) Denied(policyName, limitName string) {
	m.policies.findLimit(policyName, limitName).denials.Inc()
}

// QuotaUsed records how much of a quota one key has used, 0 to 1, and the
// time until its period ends. Both names are the configuration's.
func (m *Metrics) QuotaUsed(policyName, limitName string, ratio float64, rest time.Duration) {
	q := &m.policies.findLimit(policyName, limitName).quota
	now := m.clock.coarse()
	if now+periodSlack >= time.Duration(q.ends.Load()) { // the period may have ended
		now = m.clock.now()
	}
	if rest == limiter.Never {
		rest = lifetimeShown
	}
	q.see(ratio, now, now+rest)
}
