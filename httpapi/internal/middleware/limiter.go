package middleware

import (
	"cmp"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// Config configures a [Limiter]. Node, Key, Responder, Log and Warn are required. The options of
// package httpapi document the fields.
type Config struct {
	Node Checker
	// Misuse, if not empty, is the configuration error that fails every request.
	Misuse string
	Log    *slog.Logger
	// Warn logs that clients share a limit. Unlike Log, it is not silent by default.
	Warn func(message string, attrs ...any)

	// These fields select the requests and their limits.
	Skip        func(*http.Request) bool
	Policy      string                     // empty: every policy that matches
	Inline      bool                       // each request brings a limit, and no policy applies
	Rate        func(*http.Request) string // may replace the rate of that limit
	FailureMode *policy.Unreachable
	SlotWait    time.Duration

	// These fields say how a request is read.
	Key        request.Key
	Address    *request.ClientAddress
	Attributes func(r *http.Request, name string) string
	JWT        *request.TokenSource
	BodyLimit  int32

	// These fields give a request its cost.
	Cost          func(*http.Request) int64
	Costs         func(*http.Request) policy.Costs
	CostAfter     func(status int, header http.Header, bytes int64, elapsed time.Duration) int64
	CostsAfter    func(r *http.Request, status int, header http.Header, bytes int64, elapsed time.Duration) policy.Costs
	ReportedCosts bool
	NoEstimate    bool

	Responder *response.Responder
}

// Limiter holds the configuration and state that the handlers of one middleware share. It is safe
// for concurrent use.
type Limiter struct {
	Config
	acquirer Acquirer // nil if the node does not implement it
	admitter admitter // likewise
	settler  Settler  // likewise
	disabled bool     // by the environment

	computedLimits routelimit.Cache      // for the results of Rate
	leakyBuckets   policy.SetCache[bool] // whether the policies have any
	negativeLogged sync.Once             // logs the first negative cost

	loopback             request.LoopbackWatch
	warnedOfUnidentified atomic.Bool
	// admittedSuspects and deniedSuspects select among the requests that lack a key or an address.
	admittedSuspects, deniedSuspects sample
}

// New returns a Limiter for c.
func New(c Config) *Limiter {
	m := &Limiter{Config: c, disabled: routescope.IsDisabled()}
	if routescope.IsDisabledUnclear() {
		m.Warn(routescope.UnclearWarning)
	}
	m.acquirer, _ = c.Node.(Acquirer)
	m.admitter, _ = c.Node.(admitter)
	m.settler, _ = c.Node.(Settler)
	return m
}

// policies returns the node's current policies, never nil.
func (m *Limiter) policies() *policy.Set {
	if m.Inline {
		return emptyPolicySet
	}
	return cmp.Or(m.Node.Policies(), emptyPolicySet)
}

var emptyPolicySet = new(policy.Set)
