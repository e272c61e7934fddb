package observe

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/murmurate/murmurate/internal/monitor/metrictap"
)

func init() {
	metrictap.Export = func(metrics any, s func() []metrictap.Sample) { metrics.(*Metrics).registry.MustRegister(samples(s)) }
}

// samples collects the metrics of the optional listeners.
type samples func() []metrictap.Sample

// Describe implements prometheus.Collector. The metrics are not known in advance.
func (samples) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (read samples) Collect(ch chan<- prometheus.Metric) {
	for _, s := range read() {
		kind, labels := prometheus.GaugeValue, prometheus.Labels{}
		if s.Counter {
			kind = prometheus.CounterValue
		}
		if s.Label != "" {
			labels[s.Label] = s.LabelValue
		}
		sink(ch).send(prometheus.NewDesc(s.Name, s.Help, nil, labels), kind, s.Value, nil)
	}
}
