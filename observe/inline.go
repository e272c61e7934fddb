package observe

import "github.com/prometheus/client_golang/prometheus"

const inlineDecisionsName = "murmurate_inline_decisions_total"

var inlineDecisionsDesc = prometheus.NewDesc(inlineDecisionsName,
	"Decisions of one-line limits and other inline limits, by their name.", []string{"name", "result"}, nil)

// inlineDecisions collects what Options.InlineDecisions returns.
type inlineDecisions func() map[string]map[string]uint64

// Describe implements prometheus.Collector.
func (inlineDecisions) Describe(ch chan<- *prometheus.Desc) { ch <- inlineDecisionsDesc }

// Collect implements prometheus.Collector.
func (read inlineDecisions) Collect(ch chan<- prometheus.Metric) {
	for name, byResult := range read() {
		for result, count := range byResult {
			sink(ch).counter(inlineDecisionsDesc, count, name, result)
		}
	}
}
