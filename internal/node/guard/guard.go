package guard

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/internal/store"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Options are the parts of a node that a Guard uses. All are required.
type Options struct {
	Data   *store.Dir
	Ledger *ledger.Runner
	Calls  *peercall.Exchange
	Logger *slog.Logger
	// HasDisk is set if Data keeps what it is given.
	HasDisk bool
	// HasSeeds is set if the node was told to join other nodes.
	HasSeeds bool

	// The functions are not called before the node has joined, or is called by a member.

	// Owners returns the names of the other owners, including those that are down.
	Owners func() []string
	// Clients returns one member in the client role for each set of policies that those have.
	Clients func() []string
	// Isolated reports whether the cluster has owners of which the node knows nothing.
	Isolated func() bool
	// PoliciesDiffer reports whether any member has configured policies that are not this node's.
	PoliciesDiffer func() bool
	// PoliciesOf returns the policies of a member that runs release 0.7.
	PoliciesOf func(ctx context.Context, member string) (*policy.Set, error)
	// Scope returns the current scope of a policy's counters.
	Scope func(policyName string) limiter.CounterScope
	// Suspend makes the node refuse all checks, or ends that.
	Suspend func(suspended bool)
}

// Guard judges the configurations of one node. It is safe for concurrent use.
type Guard struct {
	options Options
	wake    chan struct{} // signals Watch
	gate    Gate

	// mu guards the fields below. Nobody waits for a member while holding it.
	mu sync.Mutex
	// What the fields of record point to never changes.
	record record
	// adopted is the review of the configuration in force. It is nil until the node has started,
	// and while there is a pending one.
	adopted *Review
	// pending is the review with which the node has started, while it waits for silent owners.
	pending *Review
}

// record is what a node stores, and what it answers to members.
type record struct {
	// Own is the deployment in force. Until the node has started, it is that of its last run.
	Own *diff.Deployment `json:"own"`
	// Reports are the latest that members have made about each policy.
	Reports []report `json:"reports,omitempty"`
}

// Open returns the guard of a node that is about to start with the given counters and settings. It
// registers its services.
func Open(o Options, counters []diff.Counter, settings []diff.Setting) (*Guard, error) {
	stored, err := o.Data.LoadLimits(counters)
	if err != nil {
		return nil, err
	}
	first := diff.Propose(counters, settings, settings)
	g := &Guard{options: o, wake: make(chan struct{}, 1), record: recordFrom(stored, first.Deployment())}
	g.gate.guard = g
	if o.Data.Stored() > 0 {
		g.record.Own.Unchecked = false // it has counted with that deployment, so to start with it again is no edit
	}
	o.Calls.Handle(recordService, g.serveRecord)
	o.Calls.Handle(usageService, g.serveUsage)
	return g, nil
}

// recordFrom decodes what a directory has stored. first is the deployment that the node starts with.
func recordFrom(stored store.Limits, first *diff.Deployment) record {
	var r record
	if json.Unmarshal(stored.History, &r) == nil && r.Own != nil {
		r.Own.Counters = stored.InForce
		return r
	}
	if len(stored.InForce) == 0 && len(stored.Orphans) == 0 {
		return record{Own: &diff.Deployment{Unchecked: true}}
	}

	// Release 0.7 stored neither the settings nor the other limits, so those are taken to be unchanged.
	own := diff.Deployment{Counters: stored.InForce, InMemory: first.InMemory, Settings: first.Settings}
	if len(stored.Orphans) > 0 {
		before := own
		before.Counters = beforeOrphaning(stored)
		own.History = diff.History{{Deployment: before}}
	}
	return record{Own: &own}
}

// beforeOrphaning returns the orphans, and the limits in force that have not taken the place of any.
func beforeOrphaning(stored store.Limits) []diff.Counter {
	takesPlace := func(c, orphan diff.Counter) bool {
		return orphan.Policy == c.Policy && (orphan.Name == c.Name || orphan.Kind == c.Kind)
	}
	var counters []diff.Counter
	for _, o := range stored.Orphans {
		o.Removed = !slices.ContainsFunc(stored.InForce, func(c diff.Counter) bool { return takesPlace(c, o) })
		o.Protected = false // no deploy could lift the protection
		counters = append(counters, o)
	}
	for _, c := range stored.InForce {
		replaces := func(o diff.Counter) bool { return takesPlace(c, o) }
		hasOrphans := func(o diff.Counter) bool { return o.Policy == c.Policy }
		if slices.ContainsFunc(stored.Orphans, hasOrphans) && !slices.ContainsFunc(stored.Orphans, replaces) {
			counters = append(counters, c)
		}
	}
	return counters
}

func (g *Guard) stored() record {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.record
}

func (g *Guard) reviews() (adopted, pending *Review) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.adopted, g.pending
}

// Adopt records that the node runs the configuration that r has accepted, and logs what that does to its counts.
func (g *Guard) Adopt(r *Review) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.adoptNewLocked(r)
}

func (g *Guard) adoptNewLocked(r *Review) {
	logLosses(g.options.Logger, &r.proposal, g.record.Own)
	if g.pending != nil {
		g.pending = nil
		defer g.options.Suspend(false)
	}

	// A node that already serves quotas goes on with that, also if a reload finds the owners silent.
	servesQuotas := g.adopted != nil && len(g.record.Own.Counters) > 0
	isBlind := r.next.Unchecked && !r.answered && len(r.next.Counters) > 0
	if !isBlind {
		g.gate.openLocked()
	} else if g.options.HasSeeds && !servesQuotas {
		g.gate.shutLocked()
	}
	g.adoptLocked(r)
	g.Wake()
}

func (g *Guard) adoptLocked(r *Review) {
	if g.adopted != nil {
		r.since = max(r.since, g.adopted.since+1) // its report must supersede the last, whatever the clock does
	}
	g.adopted = r
	g.record.Own = r.next
	if own, found := r.report(); found && len(own.Replaced) > 0 {
		g.record.Reports = latestReports(append([]report{own}, g.record.Reports...))
	}
	g.saveLocked()
}

func (g *Guard) saveLocked() {
	own := g.record.Own
	history := g.record
	history.Own = new(*own)
	history.Own.Counters = nil          // the directory has them where release 0.7 looks
	encoded, _ := json.Marshal(history) // strings and numbers cannot fail
	g.options.Data.SaveLimits(own.Counters, encoded)
}

// Wake tells Watch that the members may have changed. It does not block.
func (g *Guard) Wake() { cluster.Signal(g.wake) }

// logLosses logs what an accepted proposal does to the durable counts of before.
func logLosses(log *slog.Logger, p *diff.Proposal, before *diff.Deployment) {
	for _, l := range p.Losses(before) {
		switch {
		case l.InMemory:
			log.Warn("a limit is no longer durable, so a crash can lose its counts", "policy", l.Policy, "limit", l.Limit, "fix", l.Fix)
		case !l.Possible:
			log.Info("the counts of a durable limit no longer apply; they stay stored until their period ends", "policy", l.Policy, "limit", l.Limit)
		case l.Setting == "": // a reload logs the others, because it compares all settings
			log.Warn("a durable limit may have lost some counts", "policy", l.Policy, "limit", l.Limit, "problem", l.Problem, "fix", l.Fix)
		}
	}
	for _, w := range p.Respelled(before) {
		log.Warn("check this change", "policy", w.Policy, "problem", w.Problem, "fix", w.Fix)
	}
}
