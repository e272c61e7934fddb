package restapi

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/auditlog"
	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/internal/serve/budget"
	"github.com/murmurate/murmurate/internal/web/clientaddr"
	"github.com/murmurate/murmurate/internal/web/cors"
	"github.com/murmurate/murmurate/internal/web/limitheader"
	"github.com/murmurate/murmurate/internal/web/refusal"
	"github.com/murmurate/murmurate/internal/web/requestattr"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// Node decides the checks of an [API]. See httpapi.Node.
type Node interface {
	Check(ctx context.Context, r policy.Request) (policy.Decision, error)
	CheckAll(ctx context.Context, rs []policy.Request) []policy.Outcome
	Settle(ctx context.Context, receipt string, actual int64) (policy.Decision, error)
	Reset(ctx context.Context, policyName, key string) (policy.Decision, error)
	Grant(ctx context.Context, r policy.Request) (policy.Grant, error)
	Renew(ctx context.Context, token string, ttl time.Duration) (policy.Grant, error)
	Release(ctx context.Context, token string) (released bool, err error)
	Policies() *policy.Set
}

// Options configures an [API]. See httpapi.Options.
type Options struct {
	Node           Node
	Client         *clientaddr.Finder
	Cluster        func(policyName, key string) (ClusterStatus, error)
	Evict          func(id string, force bool) error
	Explain        func(r policy.Request) []policy.Explanation
	Overrides      Overrides
	Ready          func() Readiness
	Metrics        http.Handler
	Profiler       http.Handler
	Dashboard      http.Handler
	Fields         limitheader.Fields
	CORSOrigins    []string
	JWT            *requestattr.TokenSource
	Tokens         []string
	CheckTokens    []string
	OpenAdmin      bool
	NoInlineLimits bool
	Logger         *slog.Logger

	// OpenAPI is the response to GET /openapi.json.
	OpenAPI []byte
}

// warningInterval is the shortest time between two warnings of one kind.
const warningInterval = time.Minute

// API is the HTTP API of one node. It is safe for concurrent use.
//
// Each caller is served by a copy of the API that New returns, so a handler finds its caller in its receiver.
type API struct {
	*shared

	// For a caller with a scope, these have only its policies; see confine.
	node      Node
	overrides Overrides
	cluster   func(policyName, key string) (ClusterStatus, error)
	explain   func(r policy.Request) []policy.Explanation
	outline   *atomic.Pointer[encodedOutline]

	// These are set only in the copies.
	caller  *access.Caller
	tokens  *access.Table // has identified caller
	public  bool          // the listener serves no administration
	handler func() http.Handler
}

// shared is the part of an API that is the same for all callers.
type shared struct {
	client    *clientaddr.Finder
	loopback  clientaddr.LoopbackWatch
	jwt       *requestattr.TokenSource
	evict     func(id string, force bool) error
	ready     func() Readiness
	metrics   http.Handler
	profiler  http.Handler
	dashboard http.Handler
	document  []byte // OpenAPI
	headers   *limitheader.Writer
	cors      *cors.Origins
	refusals  *refusal.Writer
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
	a := &API{node: o.Node, overrides: o.Overrides, cluster: o.Cluster, explain: o.Explain, outline: new(atomic.Pointer[encodedOutline])}
	a.shared = &shared{
		client:    o.Client,
		jwt:       o.JWT,
		evict:     o.Evict,
		ready:     o.Ready,
		metrics:   o.Metrics,
		profiler:  o.Profiler,
		dashboard: o.Dashboard,
		document:  o.OpenAPI,
		headers:   limitheader.NewWriter(o.Fields),
		openAdmin: o.OpenAdmin,
		budget:    budget.OrDefault(nil),
		log:       o.Logger,
	}
	if a.client == nil {
		a.client = clientaddr.Default
	}
	if a.ready == nil {
		a.ready = func() Readiness { return Readiness{Ready: true} }
	}
	if a.log == nil {
		a.log = slog.New(slog.DiscardHandler)
	}
	a.routine = auditlog.NewRoutine(a.log, amountLogAttrs)
	var err error
	a.cors, err = cors.New(o.CORSOrigins)
	if err != nil {
		a.log.Error("ignoring invalid CORS origins", "error", err)
	}
	a.refusals = &refusal.Writer{Headers: a.headers, CORS: a.cors, Policies: o.Node.Policies, Log: a.log}
	a.rejections.Interval = warningInterval
	a.ignoredAddresses.Interval = warningInterval
	a.SetTokens(access.ShortForms(o.Tokens, o.CheckTokens))
	a.SetInlineLimits(!o.NoInlineLimits)
	return a
}

// SetInlineLimits changes whether requests may bring their own limit. Leases
// and receipts that were already issued stay valid.
func (a *API) SetInlineLimits(allowed bool) { a.inlineLimits.Store(allowed) }
