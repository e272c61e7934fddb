package observe

import "github.com/prometheus/client_golang/prometheus"

// sink receives the samples of one scrape.
type sink chan<- prometheus.Metric

func (ch sink) counter(desc *prometheus.Desc, n uint64, labels ...string) {
	ch.send(desc, prometheus.CounterValue, float64(n), labels)
}

func (ch sink) gauge(desc *prometheus.Desc, value float64, labels ...string) {
	ch.send(desc, prometheus.GaugeValue, value, labels)
}

// flag sends a gauge that is 1 or 0.
func (ch sink) flag(desc *prometheus.Desc, set bool) {
	if set {
		ch.gauge(desc, 1)
	} else {
		ch.gauge(desc, 0)
	}
}

func (ch sink) send(desc *prometheus.Desc, kind prometheus.ValueType, value float64, labels []string) {
	m, err := prometheus.NewConstMetric(desc, kind, value, labels...)
	if err != nil {
		m = prometheus.NewInvalidMetric(desc, err)
	}
	ch <- m
}

// descriptions lists the metrics of one collector.
type descriptions []*prometheus.Desc

func (d *descriptions) add(name, help string, labels ...string) *prometheus.Desc {
	desc := prometheus.NewDesc(name, help, labels, nil)
	*d = append(*d, desc)
	return desc
}

func (d *descriptions) describe(ch chan<- *prometheus.Desc) {
	for _, desc := range *d {
		ch <- desc
	}
}
