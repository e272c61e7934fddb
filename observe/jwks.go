package observe

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/murmurate/murmurate/httpapi/jwtclaims"
)

var (
	jwksDescs descriptions

	jwksFetchesDesc = jwksDescs.add("murmurate_jwks_fetches_total", "Fetches of the jwks_url of all issuers, by result (ok or failed).", "result")
	jwksFailingDesc = jwksDescs.add("murmurate_jwks_failing", "1 if the latest fetch of any jwks_url failed.")
)

// jwks collects what Options.JWKS returns.
type jwks func() jwtclaims.JWKSStatus

// Describe implements prometheus.Collector.
func (jwks) Describe(ch chan<- *prometheus.Desc) { jwksDescs.describe(ch) }

// Collect implements prometheus.Collector.
func (j jwks) Collect(metrics chan<- prometheus.Metric) {
	ch := sink(metrics)
	s := j()
	ch.counter(jwksFetchesDesc, s.Succeeded, "ok")
	ch.counter(jwksFetchesDesc, s.Failed, "failed")
	ch.flag(jwksFailingDesc, s.Failing)
}
