package observe

import (
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/murmurate/murmurate/policy"
)

// HandlerWithin is like [Metrics.Handler], but serves only the series of the policies in scope. A series
// without a policy is left out, because most of them sum up everybody's calls.
func (m *Metrics) HandlerWithin(scope *policy.Scope) http.Handler {
	gather := func() ([]*dto.MetricFamily, error) {
		families, err := m.registry.Gather()
		for _, f := range families {
			f.Metric = slices.DeleteFunc(f.Metric, func(series *dto.Metric) bool { return !isWithin(scope, f.GetName(), series) })
		}
		return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return len(f.Metric) == 0 }), err
	}
	return promhttp.HandlerFor(prometheus.GathererFunc(gather), promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError})
}

func isWithin(scope *policy.Scope, family string, series *dto.Metric) bool {
	for _, label := range series.GetLabel() {
		switch {
		case label.GetName() == "policy":
			return scope.Has(label.GetValue())
		case label.GetName() == "name" && family == inlineDecisionsName:
			return scope.HasInline(label.GetValue())
		}
	}
	return false
}
