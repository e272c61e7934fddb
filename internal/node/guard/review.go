package guard

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/node/peerpolicies"
	"github.com/murmurate/murmurate/policy"
)

// Review is the judgment of a proposal.
type Review struct {
	// Losses are those that forbid the proposal, and those that would but are meant or are an undo.
	Losses []diff.Loss

	proposal diff.Proposal
	// next is what the node records if it accepts the proposal.
	next *diff.Deployment
	// replaced names the policies with durable counters that the proposal changes or removes.
	replaced []string
	// since is when the review was made, in Unix ns.
	since int64
	// answered is set if any owner has sent its deployment.
	answered bool
	// doubt is set if the only cause of the refusal is that the node cannot rule out usage.
	doubt doubt
}

// Refusal returns nil if the node may run the proposal.
func (r *Review) Refusal() error { return diff.Refusal(r.Losses) }

// CheckStart returns the refusal that follows from the node's own directory. A node calls it before it
// consumes its saved counters and joins, so that a deploy which fails again and again disturbs nobody.
func (g *Guard) CheckStart(p diff.Proposal) error {
	stored := g.stored()
	if err := diff.Refusal(p.Protected(stored.Own)); err != nil {
		return fmt.Errorf("%w; if this node was down during that deploy, start it once with that policy, "+
			"or, if the other nodes are running with the change, with an empty data directory", err)
	}

	renewals := withoutPossibleUndos(p.Renewals(stored.Own, nil))
	if len(renewals) == 0 || g.options.Data.HasResets() {
		return nil // Review tells the counters that a reset has cleared from the others
	}
	used := g.ownUsage(policiesOf(renewals), overrideindex.Reset{}.Scope)
	return diff.Refusal(diff.Verdict(renewals, used.has))
}

// withoutPossibleUndos leaves out the renewals that the usage of any owner can allow.
func withoutPossibleUndos(renewals []diff.Renewal) []diff.Renewal {
	return slices.DeleteFunc(slices.Clone(renewals), func(r diff.Renewal) bool { return r.MayUndo })
}

// Start judges the proposal with which the node has joined, and adopts it or returns the refusal.
//
// When all nodes start again, the first cannot ask the others whether a limit is in use, and they may not
// start until it has. So if only silent owners stand in its way, the node goes on, but decides no check
// until [Guard.Watch] has their answers.
func (g *Guard) Start(ctx context.Context, p diff.Proposal) error {
	r := g.Review(ctx, p)
	refusal := r.Refusal()
	if refusal == nil {
		g.Adopt(r)
		return nil
	}
	if !r.doubt.passes {
		return refusal
	}

	g.options.Logger.Error("this node decides no check until the other owners confirm that its policies lose no usage", "problem", refusal)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending = r
	g.options.Suspend(true)
	return nil
}

// Review judges a proposal, and changes nothing. If members are silent, it can take a few seconds.
func (g *Guard) Review(ctx context.Context, p diff.Proposal) *Review {
	stored := g.stored()
	own := stored.Own
	r := &Review{proposal: p, next: p.Deployment(), since: time.Now().UnixNano()}
	r.Losses = p.Protected(own)
	if len(r.Losses) > 0 {
		return r
	}

	var others []*diff.Deployment
	switch {
	case !own.Unchecked && !p.DiffersFrom(own):
		// The members have nothing to add about counters that the node has had before.
	case g.mayRenew(r.next):
		found := g.askOwners(ctx, &stored, len(r.next.Counters) > 0)
		others = found.deployments
		r.answered = found.answers > 0
		r.next.Unchecked = !found.complete
	default:
		r.next.Unchecked = true
	}

	renewals := p.Renewals(own, others)
	if slices.ContainsFunc(renewals, func(l diff.Renewal) bool { return l.From != own }) {
		// The proposal may be what a service in the client role already runs.
		others = append(others, g.askClients(ctx)...)
		renewals = p.Renewals(own, others)
	}
	g.judge(ctx, r, renewals)
	r.follow(own, others, renewals)
	return r
}

// mayRenew reports whether d could give new counters to the durable limits of other members.
func (g *Guard) mayRenew(d *diff.Deployment) bool {
	return len(d.Counters) > 0 || (len(d.InMemory) > 0 && g.options.PoliciesDiffer())
}

// judge sets r.Losses.
func (g *Guard) judge(ctx context.Context, r *Review, renewals []diff.Renewal) {
	used, unsure := g.askUsage(ctx, renewals)
	used.findUndos(renewals)
	r.Losses = diff.Verdict(renewals, used.has)
	isRefusedAnyway := diff.Refusal(diff.Verdict(withoutPossibleUndos(renewals), used.has)) != nil
	if isRefusedAnyway || unsure.reason == "" {
		return
	}
	r.Losses = diff.Verdict(renewals, func(l *diff.Renewal) bool {
		if len(l.StartOver) > 0 {
			l.Problem += " (the limit counts as in use, because " + unsure.reason + ")"
		}
		return true
	})
	r.doubt = unsure
}

// follow gives r.next its History.
func (r *Review) follow(own *diff.Deployment, others []*diff.Deployment, renewals []diff.Renewal) {
	before := own
	if isBlank := len(own.History) == 0 && (len(own.Counters) == 0 || own.SameAs(r.next)); isBlank && len(r.next.Counters) > 0 {
		before = cmp.Or(r.continued(others, renewals), own)
	}
	if !before.SameAs(r.next) {
		r.replaced = before.Policies()
	}
	r.next.History = r.proposal.History(before, renewals, time.Unix(0, r.since))
}

// continued returns the deployment whose history a node without one takes, or nil.
func (r *Review) continued(others []*diff.Deployment, renewals []diff.Renewal) *diff.Deployment {
	if i := slices.IndexFunc(others, r.next.SameAs); i >= 0 {
		return others[i]
	}
	if len(renewals) > 0 {
		return renewals[0].From
	}

	// The node may have added or removed a limit. Policies that it lacks may be those of another service.
	policies := r.next.Policies()
	for _, other := range others {
		if shared := other.Only(policies); len(shared.Counters) > 0 {
			return shared
		}
	}
	return nil
}

// Counters returns the counters of set. The built-in policy has none, because it stands for no policies:
// it does not take the place of a configured one with its name.
func Counters(set *policy.Set) []diff.Counter {
	if peerpolicies.Announced(set) == 0 {
		return nil
	}
	return diff.Counters(set)
}
