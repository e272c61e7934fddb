package observe

import (
	"net/http"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi/jwtclaims"
	"github.com/murmurate/murmurate/internal/monitor/metrics"
	"github.com/murmurate/murmurate/limiter"
)

// Results of a decision.
const (
	// ResultAllowed means that the request may proceed.
	ResultAllowed = metrics.ResultAllowed // "allowed"
	// ResultDenied means that a limit was used up.
	ResultDenied = metrics.ResultDenied // "denied"
	// ResultShadowDenied means that a limit was used up, and that the request
	// may proceed because its policy is in shadow mode.
	ResultShadowDenied = metrics.ResultShadowDenied // "shadow_denied"
	// ResultError means that the request was denied because no node could count it.
	ResultError = metrics.ResultError // "error"
)

// Values of the policy label that name no configured policy.
const (
	// InlinePolicy is the policy label of inline limits, which a request defines itself.
	InlinePolicy = metrics.InlinePolicy // "inline"
	// UnknownPolicy is the policy label of names that were not registered with Options.Policies,
	// AddPolicies or SetPolicies. It keeps the number of series bounded.
	UnknownPolicy = metrics.UnknownPolicy // "unknown"
)

// Results of a settlement.
const (
	// ResultSettled means that the actual cost was charged.
	ResultSettled = metrics.ResultSettled // "settled"
	// ResultRefused means that the receipt or the cost was invalid.
	ResultRefused = metrics.ResultRefused // "refused"
	// ResultFailed means that some policies were not settled. The receipt can be settled again.
	ResultFailed = metrics.ResultFailed // "failed"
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

// Reload is the result of the last attempt to load the configuration.
type Reload struct {
	// OK reports whether that attempt succeeded.
	OK bool
	// Success is when the configuration in force was loaded.
	Success time.Time
}

// Metrics are the metrics of one node. All methods are safe for concurrent use.
type Metrics metrics.Metrics

var _ murmurate.DetailObserver = (*Metrics)(nil)

func (m *Metrics) impl() *metrics.Metrics { return (*metrics.Metrics)(m) }

// New returns the metrics of one node, in a registry of their own.
func New(o Options) *Metrics { return (*Metrics)(metrics.New(o.internal())) }

func (o Options) internal() metrics.Options {
	converted := metrics.Options{
		Version: o.Version, Policies: o.Policies, Forwards: o.Forwards, Members: o.Members, Keys: o.Keys, Overrides: o.Overrides,
		WithoutAddress: o.WithoutAddress, Unheeded: o.Unheeded, Status: o.Status, Forgotten: o.Forgotten, InlineDecisions: o.InlineDecisions,
		HTTPCertificates: o.HTTPCertificates, GRPCClientCA: o.GRPCClientCA, JWKS: o.JWKS, JWTRejections: o.JWTRejections,
	}
	if o.Reload != nil {
		converted.Reload = func() metrics.Reload { return metrics.Reload(o.Reload()) }
	}
	return converted
}

// Handler answers scrapes in the text format of Prometheus.
func (m *Metrics) Handler() http.Handler { return m.impl().Handler() }

// SetPolicies replaces the registered policies, as after a reload. Those that stay keep their
// counts. So do the last 100 that were removed, which lets Prometheus read their final values.
func (m *Metrics) SetPolicies(names ...string) { m.impl().SetPolicies(names...) }

// AddPolicies registers more policy names. Call it before their first decision. Policies that are
// already registered keep their counts.
func (m *Metrics) AddPolicies(names ...string) { m.impl().AddPolicies(names...) }

// Decision counts one decision. policyName is the policy's name or InlinePolicy. result is
// ResultAllowed, ResultDenied, ResultShadowDenied or ResultError.
func (m *Metrics) Decision(policyName, result string, source limiter.Source) {
	m.impl().Decision(policyName, result, source)
}

// Denied counts one limit that denied a request. For inline limits, both labels are InlinePolicy.
func (m *Metrics) Denied(policyName, limitName string) { m.impl().Denied(policyName, limitName) }

// UnknownTier counts one request of a tier that its policy does not have.
func (m *Metrics) UnknownTier(policyName string) { m.impl().UnknownTier(policyName) }

// MissingKey counts one request that lacks a part of its policy's key.
func (m *Metrics) MissingKey(policyName string) { m.impl().MissingKey(policyName) }

// Degraded counts one check that its key's owner did not decide. source is what decided instead.
func (m *Metrics) Degraded(cause limiter.Cause, source limiter.Source) {
	m.impl().Degraded(cause, source)
}

// NearLimit records a key that has used most of a limit. keyHash must be uniformly distributed.
func (m *Metrics) NearLimit(policyName string, keyHash uint64) {
	m.impl().NearLimit(policyName, keyHash)
}

// QuotaUsed records how much of a quota one key has used, 0 to 1, and the
// time until its period ends. Both names are the configuration's.
func (m *Metrics) QuotaUsed(policyName, limitName string, ratio float64, rest time.Duration) {
	m.impl().QuotaUsed(policyName, limitName, ratio, rest)
}

// CheckDuration records checks that each took the given time to decide.
func (m *Metrics) CheckDuration(took time.Duration, checks int) { m.impl().CheckDuration(took, checks) }

// CheckCancelled counts one check that its caller canceled before it was decided.
func (m *Metrics) CheckCancelled() { m.impl().CheckCancelled() }

// Settlement counts one attempt to settle a receipt. result is one of
// [ResultSettled], [ResultRefused] and [ResultFailed]; any other is a failure.
func (m *Metrics) Settlement(result string) { m.impl().Settlement(result) }

// SettlementCancelled counts one settlement that its caller canceled.
func (m *Metrics) SettlementCancelled() { m.impl().SettlementCancelled() }

// Forward counts one call to another node. result is one of Options.Forwards.
func (m *Metrics) Forward(result string) { m.impl().Forward(result) }
