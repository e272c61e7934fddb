package decide

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/fallback"
	"github.com/murmurate/murmurate/internal/cluster/route"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// ErrClosed means that the node is closed.
var ErrClosed = errors.New("murmurate: the node is closed")

// Observer receives the outcomes of checks and settlements; see murmurate.Observer.
type Observer interface {
	Decision(policyName, outcome string, source limiter.Source)
	Denied(policyName, limitName string)
	UnknownTier(policyName string)
	QuotaUsed(policyName, limitName string, ratio float64, rest time.Duration)
	Settlement(outcome string)
}

// DetailObserver is what an Observer can implement in addition; see murmurate.DetailObserver.
type DetailObserver interface {
	CheckDuration(took time.Duration, checks int)
	NearLimit(policyName string, keyHash uint64)
	CheckCancelled()
	SettlementCancelled()
}

// Options configures an Engine. Every field but DurableShare, MaxDebt and Observer is required.
type Options struct {
	// Name is the node's ID.
	Name string
	// Policies holds the policies in force, which the node may replace at any time.
	Policies *atomic.Pointer[policy.Set]
	// Overrides are those that were set at run time.
	Overrides *overrideindex.Index
	// Identity turns keys into subjects.
	Identity cluster.Identity
	// Tokens signs receipts.
	Tokens token.Signer
	// View returns the current view of the cluster.
	View func() *base.View
	// Clock dates receipts. Its Wall is the same on all nodes, even if their wall clocks differ.
	Clock *base.Clock
	// Router has calls decided by their owners, and Share decides when it cannot.
	Router *route.Router
	Share  *fallback.Share
	// DurableShare is the Share of durable limits. It is nil if the node has none.
	DurableShare *durableshare.Share
	// Deadline is the Router's.
	Deadline time.Duration
	// MaxDebt is that of the counter tables.
	MaxDebt time.Duration
	// Closed is closed once the node has shut down.
	Closed <-chan struct{}

	Observer Observer
	Logger   *slog.Logger
}

// Engine decides requests for one node. It is safe for concurrent use.
type Engine struct {
	options   Options
	details   DetailObserver // nil unless the Observer is one
	recorders *recorders     // nil unless the Observer is a CheckObserver or a KeyObserver
	started   time.Time      // the origin of Stopwatch
	receipts  *receipt.Signer
	spelled   atomic.Pointer[configuredKeys] // nil until somebody looks by fingerprint
	outages   outages
	late      lateOwners
	denials   denials
	mistakes  *mistakes
	settling  chan struct{} // holds a token for each settlement in the background
}

// New returns an Engine. Close it while the router still works.
func New(o Options) *Engine {
	details, _ := o.Observer.(DetailObserver)
	return &Engine{
		options: o, details: details, recorders: recordersOf(o.Observer),
		started: time.Now(), receipts: receipt.NewSigner(o.Tokens),
		outages: outages{log: o.Logger}, denials: denials{log: o.Logger}, mistakes: newMistakes(&o),
		settling: make(chan struct{}, maxSettling),
	}
}

func (e *Engine) policies() *policy.Set { return e.options.Policies.Load() }

// Apply returns the policies that apply to r, with the run-time overrides in force.
// fingerprint says that the key may be one. The error is a policy.ErrInput.
func (e *Engine) Apply(r *policy.Request, fingerprint bool) ([]policy.Applied, error) {
	applied, err := e.policies().Apply(nil, r, e.options.Overrides.MatchOptions(fingerprint))
	if err != nil {
		e.noteRefusal(r, err)
	}
	return applied, err
}

// hasEnded reports whether the node has closed.
func (e *Engine) hasEnded() bool {
	select {
	case <-e.options.Closed:
		return true
	default:
		return false
	}
}
