package observe

import (
	"net/http"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi/jwtclaims"
)

// Options says what to report. The zero value reports only decisions on inline limits.
type Options struct {
	// Version is the product version, for build_info.
	Version string
	// Policies are the names of the configured policies. If there are at most
	// 100, their series exist from the start, at 0. See also [Metrics.SetPolicies].
	Policies []string
	// Forwards are the results that a call to another node can have. Any
	// other result is counted as "other".
	Forwards []string
	// Members returns the number of members by state; a state that no member
	// is in should be there with 0. Nil: there is no such metric. It is
	// called on each scrape, like Keys.
	Members func() map[string]int
	// Keys returns the number of counters held. Nil: there is no such metric.
	Keys func() int
	// Forgotten is the node's Forgotten method. Nil: there is no such metric.
	Forgotten func() map[string]uint64
	// InlineDecisions is the node's InlineDecisions method. Nil: there is no such metric.
	InlineDecisions func() map[string]map[string]uint64
	// Overrides returns the number of overrides in force that were set at run
	// time. Nil: there is no such metric. It is called on each scrape.
	Overrides func() int
	// WithoutAddress returns how many requests had no client address; it
	// only grows. Nil: there is no such metric. It is called on each scrape.
	WithoutAddress func() uint64
	// Unheeded returns how many requests had a client address header that was
	// ignored; it only grows. Nil: there is no such metric. It is called on each
	// scrape.
	Unheeded func() uint64
	// Reload returns the result of the last configuration reload. Nil:
	// there are no such metrics. It is called on each scrape.
	Reload func() Reload
	// Status is the node's Status method. Nil: there are no metrics of its health.
	// It is called once on each scrape.
	Status func() murmurate.Status
	// PolicyKeys returns how many of the status's OwnedKeys belong to policies. It may be nil.
	PolicyKeys func() int
	// HTTPCertificates returns when the HTTPS certificate and the authority of client
	// certificates expire. Nil or a zero time: there is no such series.
	HTTPCertificates func() (cert, clientCA time.Time)
	// GRPCClientCA returns when the authority of gRPC client certificates expires. It may be nil.
	GRPCClientCA func() time.Time
	// JWKS is the JWKSStatus method of a [jwtclaims.Verifier]. Nil: there are no such metrics.
	JWKS func() jwtclaims.JWKSStatus
	// JWTRejections is the Rejections method of a [jwtclaims.Verifier]. Nil: there is no such metric.
	JWTRejections func() map[string]uint64
}

// Metrics are the metrics of one node. All methods are safe for concurrent use.
type Metrics struct {
	registry    *prometheus.Registry
	clock       clock
	policies    *policies
	durations   durations
	cancelled   prometheus.Counter
	settlements tally
	forwards    tally
	degraded    degraded
}

var _ murmurate.DetailObserver = (*Metrics)(nil)

// New returns the metrics of one node, in a registry of their own.
func New(o Options) *Metrics {
	m := &Metrics{
		registry:    prometheus.NewRegistry(),
		clock:       clock{started: time.Now()},
		policies:    newPolicies(o.Policies),
		settlements: newSettlements(),
		forwards:    newForwards(o.Forwards),
		degraded:    newDegraded(),
		cancelled: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "murmurate_cancelled_checks_total",
			Help: "Checks whose caller went away before they were decided.",
		}),
	}
	m.registry.MustRegister(
		policyCollector{m},
		&m.durations,
		m.cancelled,
		status{o.Status, o.PolicyKeys, o.HTTPCertificates, o.GRPCClientCA},
		m.settlements.vec,
		m.forwards.vec,
		m.degraded.vec,
		buildInfo(o.Version),
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	if o.Forgotten != nil {
		m.registry.MustRegister(forgotten(o.Forgotten))
	}
	if o.InlineDecisions != nil {
		m.registry.MustRegister(inlineDecisions(o.InlineDecisions))
	}
	if o.Members != nil {
		m.registry.MustRegister(members(o.Members))
	}
	if o.Keys != nil {
		m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "murmurate_keys",
			Help: "Counters that this node holds in memory, its own and those of its local shares.",
		}, func() float64 { return float64(o.Keys()) }))
	}
	if o.Overrides != nil {
		m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "murmurate_overrides",
			Help: "Overrides that were set at run time, on any node, as this node knows them.",
		}, func() float64 { return float64(o.Overrides()) }))
	}
	if o.WithoutAddress != nil {
		m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "murmurate_requests_without_address_total",
			Help: "Requests of gateways whose client has no address, such as one on a Unix socket; they share a key.",
		}, func() float64 { return float64(o.WithoutAddress()) }))
	}
	if o.Unheeded != nil {
		m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "murmurate_unheeded_client_addresses_total",
			Help: "Requests that name a client's address which does not count: a proxy is not in http.trusted_proxies, " +
				"or names it in another field than http.client_ip_header; its clients share a key.",
		}, func() float64 { return float64(o.Unheeded()) }))
	}
	if o.Reload != nil {
		m.registry.MustRegister(reload(o.Reload))
	}
	if o.JWKS != nil {
		m.registry.MustRegister(jwks(o.JWKS))
	}
	if o.JWTRejections != nil {
		m.registry.MustRegister(jwtRejections(o.JWTRejections))
	}
	return m
}

// Handler answers scrapes in the text format of Prometheus.
func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{
		// One broken collector (a process without /proc) costs its own series only.
		ErrorHandling: promhttp.ContinueOnError,
	})
}

func buildInfo(version string) prometheus.Collector {
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Name:        "murmurate_build_info",
		Help:        "Always 1; the labels say which version runs and which Go built it.",
		ConstLabels: prometheus.Labels{"version": version, "goversion": runtime.Version()},
	})
	info.Set(1)
	return info
}
