package decide

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/node/denials"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/node/guard"
	"github.com/murmurate/murmurate/internal/node/inlinelist"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/internal/node/threshold"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/policy"
)

// ErrClosed means that the node is closed.
var ErrClosed = errors.New("murmurate: the node is closed")

// Options configures an Engine. Every field but MaxDebt, Runner, History, Activity, TopKeys and Observer is required.
type Options struct {
	// Name is the node's ID.
	Name string
	// Policies holds the policies in force, which the node may replace at any time.
	Policies *atomic.Pointer[policy.Set]
	// Inline lists the inline policies of this node's checks.
	Inline *inlinelist.List
	// SetWith returns the set in which to look up a policy, which may be an inline one.
	SetWith func(ctx context.Context, policyName string) (*policy.Set, error)
	// Known returns Policies and those that SetWith has found at other members. It may be nil.
	Known func() *policy.Set
	// Overrides are those that were set at run time.
	Overrides *overrideindex.Index
	// Identity turns keys into subjects.
	Identity cluster.Identity
	// Tokens signs receipts.
	Tokens token.Signer
	// View returns the current view of the cluster.
	View func() *cluster.View
	// Clock dates receipts. Its Wall is the same on all nodes, even if their wall clocks differ.
	Clock *cluster.Clock
	// Queue is where checks wait before they start.
	Queue *overload.Queue
	// Router sends calls to their owners, and Share decides those that get no answer.
	Router *route.Router
	Share  *share.Share
	// DurableShare is the Share of durable limits.
	DurableShare *durableshare.Share
	// MaxDebt must equal the tables' limiter.TableOptions.MaxDebt.
	MaxDebt time.Duration
	// NoDeniedCache keeps clients from caching denials.
	NoDeniedCache bool
	// Runner runs the programs of the Redis listener. It may be nil.
	Runner keyspace.Runner
	// KeyLayout is for the Redis listener.
	KeyLayout *KeyLayout
	// Spellings says whether the spellings of a key may have separate counts.
	Spellings *Spellings
	// History remembers denials.
	History *denials.History
	// Activity and TopKeys count for the dashboards of other members. They are for an Observer that is no CheckObserver.
	Activity *activity.Counts
	TopKeys  *topkeys.Recorder
	// Closed is set once the node has shut down.
	Closed *atomic.Bool
	// Gate holds back durable checks until the node has compared its policies with the cluster's.
	Gate *guard.Gate

	Events   *threshold.Publisher
	Observer policy.Observer
	Logger   *slog.Logger
}

// Engine decides requests for one node. It is safe for concurrent use.
//
// It holds no counters, and its options never change. The state of a request in progress is in a check
// or a batch, each of which lists its invariants.
type Engine struct {
	options Options
	// These are the optional interfaces of the Observer. Each is nil if the Observer lacks it.
	details  policy.DetailObserver
	checks   CheckObserver
	keys     KeyObserver
	degraded DegradedObserver

	started      time.Time // the origin of Stopwatch
	receipts     *receipt.Signer
	overrideKeys atomic.Pointer[overrideKeys]       // nil until the first lookup by fingerprint
	addressBits  atomic.Pointer[policy.AddressBits] // never nil
	warnings     warnings
	groupNames   groupNames
	late         lateOwners
	denials      denialLog
	deniedChecks activity.DeniedChecks
	mistakes     *mistakes
	settling     chan struct{} // holds a token for each settlement in the background
	retrying     chan struct{} // holds a token for each failed settlement that is being repeated
	closing      chan struct{} // closed when Close is called
	closeOnce    sync.Once

	// waitingBatches counts the batches in the queue.
	waitingBatches atomic.Int64
}

// New returns an Engine. Close it while the router still works.
func New(o Options) *Engine {
	e := &Engine{
		options:  o,
		started:  time.Now(),
		receipts: receipt.NewSigner(o.Tokens),
		warnings: warnings{log: o.Logger},
		denials:  denialLog{log: o.Logger},
		mistakes: newMistakes(&o),
		settling: make(chan struct{}, maxSettling),
		retrying: make(chan struct{}, maxRetrying),
		closing:  make(chan struct{}),
	}

	e.SetAddressBits(policy.AddressBits{})
	e.details, _ = o.Observer.(policy.DetailObserver)
	e.checks, _ = o.Observer.(CheckObserver)
	e.keys, _ = o.Observer.(KeyObserver)
	e.degraded, _ = o.Observer.(DegradedObserver)
	if o.Activity != nil {
		e.checks = o.Activity
	}
	if o.TopKeys != nil {
		e.keys = o.TopKeys
	}
	return e
}

// Now returns the cluster's time, by which windows end and receipts expire.
func (e *Engine) Now() time.Time { return time.Unix(0, e.options.Clock.Now().Wall) }

func (e *Engine) policies() *policy.Set { return e.options.Policies.Load() }

// knownPolicies returns the policies that an operator can name. They must not decide a check.
func (e *Engine) knownPolicies() *policy.Set {
	if e.options.Known == nil {
		return e.policies()
	}
	return e.options.Known()
}

// Apply returns the policies that match r, with the run-time overrides in force. r needs no price.
// If byFingerprint is set, r's key may be a fingerprint. The error is a policy.ErrInput.
func (e *Engine) Apply(r *policy.Request, byFingerprint bool) ([]policy.Applied, error) {
	applied, err := e.lookUp(e.policies(), nil, r, e.matchOptions(byFingerprint))
	return withoutCovering(applied), err
}

// lookUp is like Apply, but searches set, appends to buf and includes the policies that only cover r.
func (e *Engine) lookUp(set *policy.Set, buf []policy.Applied, r *policy.Request, o policy.MatchOptions) ([]policy.Applied, error) {
	o.Lookup = true
	applied, err := set.Apply(buf, r, o)
	if err != nil {
		e.noteRefusal(r, err)
	}
	return applied, err
}

// closed reports whether the node has closed.
func (e *Engine) closed() bool { return e.options.Closed.Load() }
