package observe

import (
	"github.com/prometheus/client_golang/prometheus"
)

// Sample is the current value of one series.
type Sample struct {
	Name, Help string
	// Counter is false for a gauge.
	Counter bool
	// Label is empty for a metric without labels.
	Label, LabelValue string
	Value             float64
}

// Export adds what read returns to each scrape.
func (m *Metrics) Export(read func() []Sample) { m.registry.MustRegister(samples(read)) }

// samples collects the metrics of the optional listeners.
type samples func() []Sample

// Describe implements prometheus.Collector. The metrics are not known in advance.
func (samples) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (read samples) Collect(ch chan<- prometheus.Metric) {
	for _, s := range read() {
		kind := prometheus.GaugeValue
		labels := prometheus.Labels{}
		if s.Counter {
			kind = prometheus.CounterValue
		}
		if s.Label != "" {
			labels[s.Label] = s.LabelValue
		}
		sink(ch).send(prometheus.NewDesc(s.Name, s.Help, nil, labels), kind, s.Value, nil)
	}
}
