package httpapi

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/policy"
)

// Node decides checks. It is safe for concurrent use.
type Node interface {
	// Check decides one request. An error that is policy.ErrInput means that
	// nothing was decided or charged. With any other error the decision has
	// been made by the policy's failure mode.
	Check(ctx context.Context, r policy.Request) (policy.Decision, error)
	// CheckAll decides many, in their order; each outcome is as of Check. It does not
	// keep rs. If there is a CheckAllInto as murmurate.Node has, batches go to that.
	CheckAll(ctx context.Context, rs []policy.Request) []policy.Outcome
	// Settle charges what a check with a receipt has really cost in place of
	// its estimate, once. policy.ErrInput: the receipt or the cost is wrong,
	// policy.ErrReceiptExpired in particular, and nothing was changed. With any
	// other error some of it may be left to do, and settling again does it.
	Settle(ctx context.Context, receipt string, actual int64) (policy.Decision, error)
	// Reset makes the counters of a key as if unused, under all of
	// policy.Set.LookupKeys, and returns what a check would then see. After an
	// error nothing is known to be reset.
	Reset(ctx context.Context, policyName, key string) (policy.Decision, error)
	// Grant decides one request and gives it a lease of its concurrency limits,
	// if it is admitted. Its errors are those of Check.
	Grant(ctx context.Context, r policy.Request) (policy.Grant, error)
	// Renew begins the TTL of a lease anew. policy.ErrInput: the token is none,
	// or ttl too long. policy.ErrLapsed: the lease is lost. Other errors: it is
	// not known to have been renewed, nor to be lost.
	Renew(ctx context.Context, token string, ttl time.Duration) (policy.Grant, error)
	// Release frees the slots of a lease, and reports whether that is done. The
	// error is a policy.ErrInput: the token is none.
	Release(ctx context.Context, token string) (released bool, err error)
	// Policies returns the policies in force.
	Policies() *policy.Set
}

// Options says what there is to serve.
type Options struct {
	// Node decides. Required.
	Node Node
	// Client finds who is behind a request to /gateway. Its prefixes make the
	// keys of the addresses in checks too. Nil: nobody's word on a client's
	// address counts but the connection's.
	Client *ClientAddress
	// Cluster answers GET /v1/cluster. policyName and key are both empty, or
	// name a key whose owner is wanted; an unknown policy or a bad key is a
	// policy.ErrInput. Nil: the endpoint does not exist.
	Cluster func(policyName, key string) (ClusterStatus, error)
	// Evict answers DELETE /v1/members/{id}: it gives the place of a member that
	// is gone for good to the others. Its errors are ErrNoMember, and ErrNotEvicted
	// with the reason. Nil: the endpoint does not exist. It needs Cluster.
	Evict func(id string, force bool) error
	// Explain answers POST /v1/check?explain=1: what each policy says of a
	// request, with fingerprints for keys. Nil: such calls are refused.
	Explain func(r policy.Request) []policy.Explanation
	// Overrides are those that are set at run time. Nil: there are none, nor
	// their endpoints.
	Overrides Overrides
	// Ready answers GET /readyz. Nil: always ready.
	Ready func() Readiness
	// Metrics answers GET /metrics. Nil: the endpoint does not exist.
	Metrics http.Handler
	// Profiler answers GET /debug/pprof/ and the paths below it, for administrators
	// only. Nil: the endpoint does not exist.
	Profiler http.Handler
	// Dashboard answers /ui/ and the paths below it. Its files need no token. Below
	// /ui/api/, GET needs what /metrics needs, and POST is for administrators. Nil: there
	// is no dashboard.
	Dashboard http.Handler
	// Fields are the header fields of decisions. The zero value sends
	// Retry-After alone.
	Fields Fields
	// CORSOrigins are the origins whose scripts may read the denials and rate
	// limit headers that a gateway passes on from /gateway, as with [WithCORS].
	// No other route is opened to them. Invalid ones are logged and ignored.
	CORSOrigins []string
	// JWT reads the tokens of requests, for policies with jwt:CLAIM. Nil: requests
	// have no claims.
	JWT TokenVerifier
	// Tokens are the bearer tokens that permit administration.
	Tokens []string
	// CheckTokens, if there are any, restrict every route but /livez and
	// /readyz to callers that send one of them or one of Tokens. Gateways send
	// theirs in the X-Murmurate-Token header.
	CheckTokens []string
	// OpenAdmin permits administration without a token while there are neither
	// Tokens nor CheckTokens. It is for loopback listeners: requests with the
	// Host or Origin of another machine are refused.
	OpenAdmin bool
	// NoInlineLimits refuses requests that bring their own limit.
	NoInlineLimits bool
	// Logger receives an audit line for each administrative change, and
	// throttled warnings about denied access and untrusted gateways. Keys are
	// never logged. Their fingerprints are, if Node has the Fingerprint method
	// of murmurate.Node. Nil: nothing is logged.
	Logger *slog.Logger
}

// warningInterval is the shortest time between two warnings of one kind.
const warningInterval = time.Minute

// API serves one node. It is safe for concurrent use.
type API struct {
	node      Node
	client    *ClientAddress
	jwt       *tokenSource
	cluster   func(policyName, key string) (ClusterStatus, error)
	evict     func(id string, force bool) error
	explain   func(r policy.Request) []policy.Explanation
	overrides Overrides
	ready     func() Readiness
	metrics   http.Handler
	profiler  http.Handler
	dashboard http.Handler
	fields    *fieldWriter
	cors      *cors
	denier    *denier
	openAdmin bool
	log       *slog.Logger

	tokens       atomic.Pointer[tokenSet]
	inlineLimits atomic.Bool
	outline      atomic.Pointer[encodedOutline]

	// These throttle the warnings about denied access and about ignored client addresses.
	rejections, ignoredAddresses logsample.Sampler[struct{}]
}

// New returns the API of a node. It begins nothing; see [API.Handler].
func New(o Options) *API {
	a := &API{
		node:      o.Node,
		client:    o.Client,
		jwt:       newTokenSource(o.JWT),
		cluster:   o.Cluster,
		evict:     o.Evict,
		explain:   o.Explain,
		overrides: o.Overrides,
		ready:     o.Ready,
		metrics:   o.Metrics,
		profiler:  o.Profiler,
		dashboard: o.Dashboard,
		fields:    newFieldWriter(o.Fields, o.Node.Policies),
		openAdmin: o.OpenAdmin,
		log:       o.Logger,
	}
	if a.client == nil {
		a.client = &ClientAddress{header: xForwardedFor, prefixes: defaultPrefixes}
	}
	if a.ready == nil {
		a.ready = func() Readiness { return Readiness{Ready: true} }
	}
	if a.log == nil {
		a.log = slog.New(slog.DiscardHandler)
	}
	var err error
	if a.cors, err = newCORS(o.CORSOrigins); err != nil {
		a.log.Error("ignoring invalid CORS origins", "error", err)
	}
	a.denier = newDenier(a.fields, a.cors, o.Node.Policies)
	a.rejections.Interval, a.ignoredAddresses.Interval = warningInterval, warningInterval
	a.SetTokens(o.Tokens, o.CheckTokens)
	a.SetInlineLimits(!o.NoInlineLimits)
	return a
}

// SetInlineLimits changes whether requests may bring their own limit. Leases
// and receipts that were already issued stay valid.
func (a *API) SetInlineLimits(allowed bool) { a.inlineLimits.Store(allowed) }
