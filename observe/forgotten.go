package observe

import "github.com/prometheus/client_golang/prometheus"

var forgottenDesc = prometheus.NewDesc("murmurate_forgotten_counters_total",
	"Counters that this node forgot to make room for new keys.", []string{"policy"}, nil)

// forgotten collects what Options.Forgotten returns.
type forgotten func() map[string]uint64

// Describe implements prometheus.Collector.
func (forgotten) Describe(ch chan<- *prometheus.Desc) { ch <- forgottenDesc }

// Collect implements prometheus.Collector.
func (f forgotten) Collect(ch chan<- prometheus.Metric) {
	for policy, count := range f() {
		sink(ch).counter(forgottenDesc, count, policy)
	}
}
