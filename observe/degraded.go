package observe

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/murmurate/murmurate/limiter"
)

// degradedKind is the labels of one series of murmurate_degraded_checks_total.
type degradedKind struct {
	cause  limiter.Cause
	source limiter.Source
}

// degraded counts the checks that their key's owner did not decide. All its series are there from the
// start, so that the first event shows in a rate.
type degraded struct {
	vec    *prometheus.CounterVec
	byKind map[degradedKind]prometheus.Counter // read-only once made
}

func newDegraded() degraded {
	d := degraded{
		vec: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "murmurate_degraded_checks_total",
			Help: "Checks that their key's owner did not decide, by cause and by source (what decided instead).",
		}, []string{"cause", "source"}),
		byKind: make(map[degradedKind]prometheus.Counter),
	}
	for cause := limiter.CauseOverloaded; cause <= limiter.CauseOwnerFull; cause++ {
		for _, source := range []limiter.Source{limiter.SourceShare, limiter.SourceFailOpen, limiter.SourceFailClosed} {
			d.byKind[degradedKind{cause, source}] = d.vec.WithLabelValues(cause.String(), source.String())
		}
	}
	return d
}

// Degraded counts one check that its key's owner did not decide. source is what decided instead.
func (m *Metrics) Degraded(cause limiter.Cause, source limiter.Source) {
	if counter := m.degraded.byKind[degradedKind{cause, source}]; counter != nil {
		counter.Inc()
	}
}
