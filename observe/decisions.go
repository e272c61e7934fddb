package observe

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/murmurate/murmurate/internal/base/striped"
	"github.com/murmurate/murmurate/limiter"
)

// Results of a decision.
const (
	// ResultAllowed means that the request may proceed.
	ResultAllowed = "allowed"
	// ResultDenied means that a limit was used up.
	ResultDenied = "denied"
	// ResultShadowDenied means that a limit was used up, and that the request
	// may proceed because its policy only observes.
	ResultShadowDenied = "shadow_denied"
	// ResultError means that the request was denied because nobody could count.
	ResultError = "error"
)

// results ends with the one that every unknown result counts as.
var results = [...]string{ResultAllowed, ResultDenied, ResultShadowDenied, ResultError}

// usual holds the sources that each result normally comes from. Their series
// are there from the start, so that the first event shows in a rate.
var usual = map[string][]limiter.Source{
	ResultAllowed:      {limiter.SourceOwner, limiter.SourceLease, limiter.SourceSketch, limiter.SourceStandby, limiter.SourceShare, limiter.SourceFailOpen, limiter.SourceNone},
	ResultDenied:       {limiter.SourceOwner, limiter.SourceDeniedCache, limiter.SourceSketch, limiter.SourceStandby, limiter.SourceShare},
	ResultShadowDenied: {limiter.SourceOwner, limiter.SourceDeniedCache, limiter.SourceSketch, limiter.SourceStandby, limiter.SourceShare},
	ResultError:        {limiter.SourceFailClosed},
}

// unknownSource is what every source beyond the known ones counts as.
const unknownSource = limiter.SourceNone + 1

// decisionCounts are indexed by result and source.
type decisionCounts [len(results)][unknownSource + 1]atomic.Uint64

// policySeries are the series with one value of the policy label.
type policySeries struct {
	name string
	// complete is set if the usual series are shown even at 0.
	complete     atomic.Bool
	decisions    striped.Set[decisionCounts]
	unknownTiers striped.Counter
	missingKeys  striped.Counter
	nearLimit    recentKeys

	limits      atomic.Pointer[index[limitSeries]]
	addingLimit sync.Mutex // serializes stores to limits
}

func newPolicySeries(name string, complete bool) *policySeries {
	s := &policySeries{name: name}
	s.complete.Store(complete)
	s.dropLimits()
	return s
}

func (s *policySeries) dropLimits() {
	s.addingLimit.Lock()
	defer s.addingLimit.Unlock()
	s.limits.Store(newIndex(map[string]*limitSeries{}))
}

var (
	decisionsDesc = prometheus.NewDesc("murmurate_decisions_total",
		"Decisions by policy, result (allowed, denied, shadow_denied, or error when nobody could count) and source (where the decision came from).",
		[]string{"policy", "result", "source"}, nil)
	unknownTiersDesc = prometheus.NewDesc("murmurate_unknown_tiers_total",
		"Requests of a tier that the policy does not have, which got its own limits.", []string{"policy"}, nil)
	missingKeysDesc = prometheus.NewDesc("murmurate_missing_keys_total",
		"Requests without a value for a part of the policy's key. They count by address, share one counter, or are refused with require_key.", []string{"policy"}, nil)
	nearLimitDesc = prometheus.NewDesc("murmurate_near_limit_keys",
		"Estimated number of keys that a check on this node in the last 30 to 60 seconds found with at least 90% of a limit used.",
		[]string{"policy"}, nil)
)

// collect sends the series of one policy.
func (s *policySeries) collect(ch sink, now time.Duration) {
	complete := s.complete.Load()
	for i, result := range results {
		for source := range unknownSource + 1 {
			var n uint64
			for counts := range s.decisions.All {
				n += counts[i][source].Load()
			}
			basic := source == limiter.SourceOwner && (result == ResultAllowed || result == ResultDenied)
			if n > 0 || basic || (complete && slices.Contains(usual[result], source)) {
				ch.counter(decisionsDesc, n, s.name, result, source.String())
			}
		}
	}
	if n := s.unknownTiers.Total(); n > 0 {
		ch.counter(unknownTiersDesc, n, s.name)
	}
	if n := s.missingKeys.Total(); n > 0 {
		ch.counter(missingKeysDesc, n, s.name)
	}
	ch.gauge(nearLimitDesc, s.nearLimit.count(now), s.name)
	for name, l := range s.limits.Load().byName {
		l.collect(ch, now, s.name, name)
	}
}

// policyCollector collects the series that have a policy label.
type policyCollector struct{ m *Metrics }

// Describe implements prometheus.Collector.
func (policyCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{decisionsDesc, unknownTiersDesc, missingKeysDesc, nearLimitDesc, denialsDesc, quotaUseDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c policyCollector) Collect(ch chan<- prometheus.Metric) {
	now := c.m.clock.now()
	for _, s := range c.m.policies.all() {
		s.collect(ch, now)
	}
}

// Decision counts one decision. policyName is the policy's name or InlinePolicy. result is
// ResultAllowed, ResultDenied, ResultShadowDenied or ResultError.
func (m *Metrics) Decision(policyName, result string, source limiter.Source) {
	m.policies.find(policyName).decisions.Local()[resultIndex(result)][min(source, unknownSource)].Add(1)
}

// resultIndex returns the place of a result in results.
func resultIndex(result string) int {
	i := 0
	for i < len(results)-1 && results[i] != result {
		i++
	}
	return i
}

// UnknownTier counts one request of a tier that its policy does not have.
func (m *Metrics) UnknownTier(policyName string) { m.policies.find(policyName).unknownTiers.Inc() }

// MissingKey counts one request that lacks a part of its policy's key.
func (m *Metrics) MissingKey(policyName string) { m.policies.find(policyName).missingKeys.Inc() }

// NearLimit records a key that has used most of a limit. keyHash must be uniformly distributed.
func (m *Metrics) NearLimit(policyName string, keyHash uint64) {
	m.policies.find(policyName).nearLimit.add(keyHash, m.clock.coarse())
}
