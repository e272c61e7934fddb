package diff

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"
)

// Renewal is a certain loss after which the keys are counted again, by a counter that lacks their
// usage. A plain removal is no renewal. A node refuses a renewal if the lost counter is in use.
type Renewal struct {
	// Loss has a Counter. Its StartOver is empty if the change is meant, or is an undo.
	Loss
	// From is the deployment that has the lost counter, or has removed it.
	From *Deployment
	// Undo is set if the node returns to counters that it, or another member, has had.
	Undo bool
	// MayUndo is set if it returns to counters from before the latest change. That is an undo only if they
	// still have usage: see [Renewal.UndoIfUsed].
	MayUndo bool

	successors []*Counter
}

// Concerns reports whether the usage under a tag of the policy may be lost. Besides the lost counter, that
// is any that no configuration explains, because a run-time override can give a limit another period.
func (r *Renewal) Concerns(tag uint64) bool {
	id := (&Counter{Policy: r.Policy, Tag: tag}).id()
	isSuccessor := func(to *Counter) bool { return to.id() == id }
	hadIt := func(past Past) bool { return past.ids()[id] }
	isExplained := r.From.ids()[id] || slices.ContainsFunc(r.successors, isSuccessor) || slices.ContainsFunc(r.From.History, hadIt)
	return tag == r.Counter.Tag || !isExplained
}

// Policies returns the names of those whose usage decides about r.
func (r *Renewal) Policies() []string {
	names := []string{r.Policy}
	if r.MayUndo {
		for _, to := range r.successors {
			names = append(names, to.Policy)
		}
	}
	return names
}

// UndoIfUsed makes r an undo if it may be one, and a counter to which it returns has usage in an open period.
func (r *Renewal) UndoIfUsed(isUsed func(*Counter) bool) {
	if r.MayUndo && slices.ContainsFunc(r.successors, isUsed) {
		r.MayUndo = false
		r.Undo = true
		r.adviseUndo()
	}
}

// Protected returns the losses that the protected policies of d forbid.
func (p *Proposal) Protected(d *Deployment) (losses []Loss) {
	for _, stage := range p.stages() {
		losses = append(losses, stage.Losses(d)...)
	}
	return distinct(slices.DeleteFunc(losses, func(l Loss) bool { return !l.Protected }))
}

// stages returns what runs after the next start, and what runs until then if that differs.
func (p *Proposal) stages() []*Proposal {
	if reflect.DeepEqual(p.settings, p.restartSettings) {
		return []*Proposal{p}
	}
	restarted := *p
	restarted.settings = p.restartSettings
	return []*Proposal{&restarted, p}
}

// Renewals compares p with the node's own deployment, and with those of other members.
//
// The node's own shows what was edited. Those of others stand in for it where the node has no history,
// as with an empty data directory. Services with different policies can share a cluster, so a
// difference from one member is no edit if another member has had the same as p.
func (p *Proposal) Renewals(own *Deployment, others []*Deployment) (all []Renewal) {
	witnesses := slices.DeleteFunc(append([]*Deployment{own}, others...), func(d *Deployment) bool { return d.Unchecked })
	hasHistory := !own.Unchecked && len(own.Counters) > 0

	now := byPolicy(p.counters)
	for _, stage := range p.stages() {
		c := comparison{Proposal: stage, now: now, seen: make(map[*Deployment]*difference)}
		for _, r := range slices.Concat(c.renewals(own, c.ownSuccessors), c.lateRenewals(own, c.similarSuccessors)) {
			c.findUndo(own.History, &r)
			all = append(all, r)
		}

		successors := c.otherSuccessors
		if hasHistory { // it never had the policies that it lacks, so it has not renamed them
			successors = c.successorsInPolicy
		}
		for _, other := range others {
			for _, r := range slices.Concat(c.renewals(other, successors), c.lateRenewals(other, successors)) {
				if slices.ContainsFunc(witnesses, func(d *Deployment) bool { return c.hasSuccessors(d, &r) }) {
					continue
				}
				for _, d := range witnesses {
					c.findUndo(d.History, &r)
				}
				all = append(all, r)
			}
		}
	}

	for i := range all {
		p.advise(&all[i], now)
	}
	return all
}

// advise says in r what the operator can do.
func (p *Proposal) advise(r *Renewal, now map[string]policyCounters) {
	r.MayUndo = r.MayUndo && !r.Undo && !r.Protected
	if r.Protected {
		return // no step allows it
	}
	if r.Undo {
		r.adviseUndo()
		return
	}
	if to := r.successors[0]; to.Policy != r.Policy {
		r.Problem = fmt.Sprintf("limit %s of policy %s seems to take its place, and %s there", to.Name, to.Policy, everyKey)
	}
	r.StartOver = make(map[string]string)
	for _, to := range r.successors {
		if value := p.startOver(now[to.Policy]); value != to.StartOver {
			r.StartOver[to.Policy] = value
		}
	}
	r.Meant = len(r.StartOver) == 0
}

func (r *Renewal) adviseUndo() {
	r.Problem = fmt.Sprintf("the earlier counts of limit %s apply again, without what was used since", r.successors[0].Name)
	r.Fix = "if you are undoing a mistake, export the usage first, and add it afterwards with `murmurate adjust`"
	r.StartOver = nil
	r.Meant = false
}

// comparison compares one stage of a proposal with several deployments.
type comparison struct {
	*Proposal
	now  map[string]policyCounters
	seen map[*Deployment]*difference
}

// difference is how a proposal differs from one deployment.
type difference struct {
	had map[uint64]bool
	// losses are the certain ones, except those that keep the counts in memory.
	losses []Loss
	// fresh are the counters that only the proposal has.
	fresh []*Counter
}

func (c *comparison) with(d *Deployment) *difference {
	if diff := c.seen[d]; diff != nil {
		return diff
	}
	diff := &difference{had: d.ids()}
	diff.losses = slices.DeleteFunc(c.certainLosses(d), func(l Loss) bool { return l.InMemory })
	for i := range c.counters {
		if counter := &c.counters[i]; !diff.had[counter.id()] {
			diff.fresh = append(diff.fresh, counter)
		}
	}
	c.seen[d] = diff
	return diff
}

func (diff *difference) losesIn(policyName string) bool {
	return slices.ContainsFunc(diff.losses, func(l Loss) bool { return l.Policy == policyName })
}

// freshWhere returns the fresh counters for which the first of the conditions holds that holds for any.
func (diff *difference) freshWhere(conditions ...func(*Counter) bool) (found []*Counter) {
	for _, holds := range conditions {
		for _, c := range diff.fresh {
			if holds(c) {
				found = append(found, c)
			}
		}
		if len(found) > 0 {
			break
		}
	}
	return found
}

// renewals returns the losses among the counters of d that have successors.
func (c *comparison) renewals(d *Deployment, successors func(*Counter, *difference) []*Counter) (all []Renewal) {
	diff := c.with(d)
	for _, loss := range diff.losses {
		if found := successors(loss.Counter, diff); len(found) > 0 && !loss.uncounted {
			all = append(all, Renewal{Loss: loss, From: d, successors: found})
		}
	}
	return all
}

// lateRenewals returns the losses among the counters that d has removed, if they have successors now.
func (c *comparison) lateRenewals(d *Deployment, successors func(*Counter, *difference) []*Counter) (all []Renewal) {
	for i := range d.History {
		past := &d.History[i]
		if !past.hasRemoved() {
			continue
		}

		// A counter that d has was judged when it was added.
		diff := *c.with(&past.Deployment)
		diff.fresh = slices.DeleteFunc(slices.Clone(diff.fresh), func(to *Counter) bool { return c.with(d).had[to.id()] })
		for _, loss := range diff.losses {
			if !loss.Counter.Removed || loss.uncounted {
				continue
			}
			r := Renewal{Loss: loss, From: d, successors: successors(loss.Counter, &diff)}
			if len(r.successors) > 0 && !c.hasSuccessors(d, &r) {
				all = append(all, r)
			}
		}
	}
	return all
}

// successorsInPolicy returns the counters of old's policy that take its place.
func (c *comparison) successorsInPolicy(old *Counter, diff *difference) []*Counter {
	now := c.now[old.Policy]
	isSameLimit := func(to *Counter) bool {
		return to.Policy == old.Policy && (to.Name == old.Name || to.Counter == old.Counter)
	}
	if found := diff.freshWhere(isSameLimit); len(found) > 0 {
		return found // it has another period, algorithm or currency
	}
	for i := range now {
		if isSameLimit(&now[i]) {
			return []*Counter{&now[i]} // the key has changed, or a tier has lost its own counter
		}
	}

	// A limit with another name is taken for the old one, unless it is only a rate limit.
	return diff.freshWhere(
		func(to *Counter) bool { return to.Policy == old.Policy && to.Kind == old.Kind },
		func(to *Counter) bool { return to.Policy == old.Policy && (to.Durable || to.Period == old.Period) },
	)
}

// ownSuccessors returns the counters that take the place of old, which the node itself has had.
func (c *comparison) ownSuccessors(old *Counter, diff *difference) []*Counter {
	if found := c.successorsInPolicy(old, diff); len(found) > 0 {
		return found
	}
	isGone := len(c.now[old.Policy]) == 0
	inNewPolicy := func(to *Counter) bool {
		return !slices.ContainsFunc(c.now[to.Policy], func(sibling Counter) bool { return diff.had[sibling.id()] })
	}
	return diff.freshWhere(
		func(to *Counter) bool { return differsOnlyInNames(old, to) },
		func(to *Counter) bool { return to.Kind == old.Kind },
		func(to *Counter) bool { return isGone && inNewPolicy(to) && (to.Durable || to.Period == old.Period) },
	)
}

// otherSuccessors returns the counters that take the place of old, which another member has. That may
// be another service, so a policy with another name must be much like old's.
func (c *comparison) otherSuccessors(old *Counter, diff *difference) []*Counter {
	if sharesSome := len(diff.fresh) < len(c.counters); sharesSome {
		return c.similarSuccessors(old, diff) // the two probably come from one file
	}
	if found := c.successorsInPolicy(old, diff); len(found) > 0 {
		return found
	}
	return diff.freshWhere(func(to *Counter) bool { return differsOnlyInNames(old, to) })
}

// similarSuccessors is like ownSuccessors, where the node has not seen one deploy remove old and add
// the others. A limit of another policy must then resemble old.
func (c *comparison) similarSuccessors(old *Counter, diff *difference) []*Counter {
	if found := c.successorsInPolicy(old, diff); len(found) > 0 {
		return found
	}
	isGone := len(c.now[old.Policy]) == 0
	return diff.freshWhere(
		func(to *Counter) bool { return differsOnlyInNames(old, to) },
		func(to *Counter) bool { return isGone && to.Kind == old.Kind },
		func(to *Counter) bool { return isGone && to.Durable && len(to.Key) > 0 && hasSameKey(old, to) },
	)
}

func differsOnlyInNames(a, b *Counter) bool {
	return a.Kind == b.Kind && hasSameKey(a, b) && maps.Equal(a.Counts, b.Counts)
}

func hasSameKey(a, b *Counter) bool { return KeepsKey(a.Key, b.Key) }

// hasSuccessors reports whether d gives keys the successors of r, as the proposal does.
func (c *comparison) hasSuccessors(d *Deployment, r *Renewal) bool {
	if r.Setting != "" && d.Settings == nil {
		return false
	}
	diff := c.with(d)
	isNew := func(to *Counter) bool { return !diff.had[to.id()] || diff.losesIn(to.Policy) }
	return !slices.ContainsFunc(r.successors, isNew)
}

// findUndo sets r.Undo or r.MayUndo if r returns to a deployment of h.
func (c *comparison) findUndo(h History, r *Renewal) {
	for i := range h {
		past := &h[i]
		returns := c.hasSuccessors(&past.Deployment, r) && !c.with(&past.Deployment).losesIn(r.Policy)
		switch {
		case !returns || slices.Contains(past.UndoneIn, r.Policy):
		case i == 0:
			r.Undo = true
		case slices.ContainsFunc(r.successors, func(to *Counter) bool { return past.mayHaveUsage(to, time.Now()) }):
			r.MayUndo = true
		}
	}
}
