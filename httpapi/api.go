package httpapi

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/activity/topkeys"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/auditlog"
	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// Options configures an [API].
type Options struct {
	// Node decides the checks. It is required.
	Node Node
	// Client finds the client address of requests to /gateway. Its prefix lengths also apply
	// to the addresses in checks. Nil: as with the zero [ClientAddressOptions].
	Client *ClientAddress
	// Cluster answers GET /v1/cluster. policyName and key are both empty, or name a key whose
	// owner should be reported; an unknown policy or an invalid key is a policy.ErrInput. Nil:
	// the endpoint does not exist.
	Cluster func(policyName, key string) (ClusterStatus, error)
	// Evict answers DELETE /v1/members/{id}: it reassigns the keys of a member that is
	// permanently gone. It returns ErrNoMember, or ErrNotEvicted wrapped with the reason. The
	// endpoint exists only if both Evict and Cluster are set.
	Evict func(id string, force bool) error
	// Explain answers POST /v1/check?explain=1: it reports how each policy treats a request,
	// with fingerprints in place of keys. Nil: such calls are refused.
	Explain func(r policy.Request) []policy.Explanation
	// Overrides manages run-time overrides. Nil: their endpoints do not exist.
	Overrides Overrides
	// TopKeys answers GET /v1/top, and CompareConfig POST /v1/config/diff. Package server sets them.
	// Nil: the endpoint does not exist.
	TopKeys       func(ctx context.Context, q topkeys.Query) topkeys.Report
	CompareConfig func(next diff.Outline) (diff.Diff, error)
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
	// Fields selects the rate limit headers of responses. The zero value sends only
	// Retry-After.
	Fields Fields
	// CORSOrigins are the origins whose scripts may read the denials and rate
	// limit headers that a gateway passes on from /gateway, as with [WithCORS].
	// No other route is opened to them. Invalid ones are logged and ignored.
	CORSOrigins []string
	// JWT verifies the tokens of requests, for policies with jwt:CLAIM. Nil: requests have no
	// claims.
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
	// Logger receives an audit line for each administrative change, whatever its level is, and
	// throttled warnings about denied access and untrusted gateways. Keys are
	// never logged. Their fingerprints are. Nil: nothing is logged.
	Logger *slog.Logger
}

// warningInterval is the shortest time between two warnings of one kind.
const warningInterval = time.Minute

// API is the HTTP API of one node. It is safe for concurrent use.
type API struct {
	*shared

	// For a caller with a scope, these have only its policies; see confine.
	node      Node
	overrides Overrides
	cluster   func(policyName, key string) (ClusterStatus, error)
	explain   func(r policy.Request) []policy.Explanation
	topKeys   func(ctx context.Context, q topkeys.Query) topkeys.Report
	compare   func(next diff.Outline) (diff.Diff, error)
	outline   *atomic.Pointer[encodedOutline]

	// These are set only in the copies.
	caller  *access.Caller
	tokens  *access.Table // has identified caller
	public  bool          // the listener serves no administration
	handler func() http.Handler
}

// shared is the part of an API that is the same for all callers.
type shared struct {
	client    *request.ClientAddress
	loopback  request.LoopbackWatch
	jwt       *request.TokenSource
	evict     func(id string, force bool) error
	ready     func() Readiness
	metrics   http.Handler
	profiler  http.Handler
	dashboard http.Handler
	headers   *response.HeaderWriter
	cors      *response.Origins
	responder *response.Responder
	openAdmin bool
	budget    *budget.Budget
	log       *slog.Logger
	routine   *auditlog.Routine
	// routeLimits holds the limits for the rates that /v1/admit is given.
	routeLimits routelimit.Cache

	callers      atomic.Pointer[callers]
	inlineLimits atomic.Bool

	// These throttle the warnings about denied access and about ignored client addresses.
	rejections, ignoredAddresses logsample.Sampler[struct{}]
}

// New returns the API for o.Node. It does not listen; pass [API.Handler] to a server.
func New(o Options) *API {
	noteWideProxies(o.Node, o.Client)
	a := &API{
		node:      o.Node,
		overrides: o.Overrides,
		cluster:   o.Cluster,
		explain:   o.Explain,
		topKeys:   o.TopKeys,
		compare:   o.CompareConfig,
		outline:   new(atomic.Pointer[encodedOutline]),
	}
	a.shared = &shared{
		client:    o.Client,
		jwt:       newTokenSource(o.JWT),
		evict:     o.Evict,
		ready:     o.Ready,
		metrics:   o.Metrics,
		profiler:  o.Profiler,
		dashboard: o.Dashboard,
		headers:   response.NewHeaderWriter(o.Fields),
		openAdmin: o.OpenAdmin,
		budget:    budget.OrDefault(nil),
		log:       o.Logger,
	}
	if a.client == nil {
		a.client = request.DefaultClientAddress
	}
	if a.ready == nil {
		a.ready = func() Readiness { return Readiness{Ready: true} }
	}
	if a.log == nil {
		a.log = slog.New(slog.DiscardHandler)
	}
	a.routine = auditlog.NewRoutine(a.log, amountLogAttrs)
	var err error
	a.cors, err = response.NewOrigins(o.CORSOrigins)
	if err != nil {
		a.log.Error("ignoring invalid CORS origins", "error", err)
	}
	a.responder = &response.Responder{Headers: a.headers, CORS: a.cors, Policies: o.Node.Policies, Log: a.log}
	a.rejections.Interval = warningInterval
	a.ignoredAddresses.Interval = warningInterval
	a.SetTokens(access.ShortForms(o.Tokens, o.CheckTokens))
	a.SetInlineLimits(!o.NoInlineLimits)
	return a
}

// SetInlineLimits changes whether requests may bring their own limit. Leases
// and receipts that were already issued stay valid.
func (a *API) SetInlineLimits(allowed bool) { a.inlineLimits.Store(allowed) }
