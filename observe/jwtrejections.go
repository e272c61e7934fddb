package observe

import "github.com/prometheus/client_golang/prometheus"

var jwtRejectionsDesc = prometheus.NewDesc("murmurate_jwt_rejections_total",
	"Requests whose JSON Web Token could not be used, by reason.", []string{"reason"}, nil)

// jwtRejections collects what Options.JWTRejections returns.
type jwtRejections func() map[string]uint64

// Describe implements prometheus.Collector.
func (jwtRejections) Describe(ch chan<- *prometheus.Desc) { ch <- jwtRejectionsDesc }

// Collect implements prometheus.Collector.
func (j jwtRejections) Collect(ch chan<- prometheus.Metric) {
	for reason, n := range j() {
		sink(ch).counter(jwtRejectionsDesc, n, reason)
	}
}
