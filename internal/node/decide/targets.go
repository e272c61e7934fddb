package decide

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// lookup is one key of a policy.Target.
type lookup struct {
	request policy.Request
	applied policy.Applied
	// policy is as it is configured or declared, without tier or override.
	policy *policy.Policy
	// forms is the policy.LimitSummary.Forms of policy.
	forms []limiter.Limit
	// shown is false for the former key of a request, whose limits may be another tier's.
	shown bool
	// isFormerKey is set by uniteLookups for the policy.Applied.FormerKey of the target.
	isFormerKey bool
	// isAddress is set for the policy.Set.AddressKey of the target.
	isAddress bool
}

// asCheck returns l's request in a form that a check accepts: an inline policy must bring its limits.
func (l *lookup) asCheck() *policy.Request {
	if !policy.IsInline(l.request.Policy) {
		return &l.request
	}
	limits := slices.Clone(l.policy.Limits)
	for i := range limits {
		limits[i].Name = l.policy.Name
		limits[i].Counter = ""
	}
	return &policy.Request{Key: l.applied.Key, Limit: &limits[0], MoreLimits: new(limits[1:]), Isolated: true}
}

// lookups returns each key that t stands for, with its policy. The error is a policy.ErrInput.
func (e *Engine) lookups(set *policy.Set, t *policy.Target) ([]lookup, error) {
	return e.lookupsWith(set, t, *e.options.Overrides.MatchOptions(true))
}

// lookupsWith is lookups under the run-time overrides that options finds.
func (e *Engine) lookupsWith(set *policy.Set, t *policy.Target, options policy.MatchOptions) ([]lookup, error) {
	if t.AddressBits == (policy.AddressBits{}) {
		t.AddressBits = *e.addressBits.Load()
	}
	keys, err := set.TargetKeys(t)
	if err != nil {
		return nil, err
	}
	if t.Network.IsValid() {
		return nil, &policy.InputError{Field: "cidr", Detail: "only overrides apply to a network: give a key or attributes"}
	}

	address := set.AddressKey(t)
	if address != "" {
		keys = slices.Insert(keys, 0, address) // the counted key stays the last
	}

	options.Lookup = true
	options.KeyAsWritten = true
	lookups := make([]lookup, len(keys))
	for i, key := range keys {
		l := &lookups[i]
		byKey := policy.Target{Policy: t.Policy, Key: key, Tier: t.Tier}
		l.request = byKey.Request()
		l.shown = t.Attributes == nil
		l.isAddress = key == address
		if t.Attributes != nil && i == 0 {
			// The first key is the one that the attributes give today. Any other is a former spelling.
			l.request = t.Request()
			l.shown = true
		}
		if err := e.resolveFingerprint(&l.request); err != nil {
			return nil, err
		}
		applied, err := set.Apply(nil, &l.request, options)
		if err != nil {
			return nil, err
		}
		l.applied = applied[0]
		l.policy, _ = set.Policy(t.Policy) // Apply has found it
		l.forms = set.LimitSummary(t.Policy).Forms
	}
	return lookups, nil
}

// PeekTarget implements murmurate.Node.PeekTarget.
func (e *Engine) PeekTarget(ctx context.Context, t *policy.Target) (policy.Counters, error) {
	set, err := e.options.SetWith(ctx, t.Policy)
	if err != nil {
		return policy.Counters{}, err
	}
	return e.PeekIn(ctx, set, t)
}

// PeekIn is PeekTarget for a caller that has the set of t's policy.
func (e *Engine) PeekIn(ctx context.Context, set *policy.Set, t *policy.Target) (policy.Counters, error) {
	return e.PeekWith(ctx, set, t, *e.options.Overrides.MatchOptions(true), Assumed{})
}

// Assumed is what a peek takes for granted about a call, in addition to its target. All fields are optional.
type Assumed struct {
	// Costs replace the costs that the policy gives the call.
	Costs policy.Costs
	// Tier and Counts are as in policy.Target, but may go with any attributes.
	Tier   string
	Counts map[string]int64
}

// PeekWith is PeekIn under the run-time overrides that options finds, for a call as it is assumed.
func (e *Engine) PeekWith(ctx context.Context, set *policy.Set, t *policy.Target, options policy.MatchOptions, assumed Assumed) (policy.Counters, error) {
	lookups, err := e.lookupsWith(set, t, options)
	if err != nil {
		return policy.Counters{}, err
	}
	lookups, _ = e.uniteLookups(ctx, set, t, lookups)
	options.KeyAsWritten = true
	var requests []policy.Request
	for i := range lookups {
		if l := &lookups[i]; l.shown {
			r := l.request
			r.Costs = &assumed.Costs
			requests = append(requests, r)
		}
	}
	known := *t
	known.Tier = cmp.Or(assumed.Tier, t.Tier)
	if len(assumed.Counts) > 0 {
		known.Counts = &assumed.Counts
	}

	var failure error
	var lacksRoom bool
	peek := func(applied []policy.Applied) (decisions []policy.Decision) {
		decisions, lacksRoom, failure = e.peekEach(ctx, t.Policy, applied)
		return decisions
	}

	networks := e.options.Overrides.Limits(t.Policy, limiter.Subject{})
	c, err := set.Lookup(&known, requests, options, networks, peek)
	if err != nil {
		return policy.Counters{}, err
	}

	if lacksRoom && c.Decision.Allowed {
		refuseAsFull(&c.Decision)
	}

	notFound := failure == nil && len(c.InUse) == 0 && e.unused(ctx, lookups)
	c.Decision.Policy = t.Policy
	empty := emptyCounters(set, t, notFound)
	c.NotFound = empty.NotFound
	c.Hint = cmp.Or(empty.Hint, c.Hint)
	c.Needs = empty.Needs
	return c, failure
}

// peekEach peeks at each of applied, all at once. The decisions are valid despite an error.
// lacksRoom is set if a full table would refuse a check in each of these forms.
func (e *Engine) peekEach(ctx context.Context, policyName string, applied []policy.Applied) (_ []policy.Decision, lacksRoom bool, _ error) {
	deadline := e.useFormerKeys(ctx, applied)
	decisions := make([]policy.Decision, len(applied))
	mayFit := make([]bool, len(applied))
	errs := make([]error, len(applied))
	InParallel(len(applied), func(i int) {
		r := &policy.Request{Policy: policyName, Peek: true}
		c := &check{action: action{op: limiter.Peek, byFingerprint: true}, deadline: deadline, applied: applied[i : i+1]}
		e.findSubjects(c, r)
		_ = e.prepare(c, r) // r asks for no receipt
		c.parts[0].lookup = true
		e.route(ctx, c)
		errs[i] = e.finish(c, r, &decisions[i])
		mayFit[i] = errs[i] != nil || !e.refusedAsFull(ctx, &c.parts[0])
		e.addExcess(ctx, &lookup{request: *r, applied: applied[i]}, &decisions[i])
	})
	lacksRoom = !slices.Contains(mayFit, true)
	return decisions, lacksRoom, cmp.Or(errs...)
}

// ResetTarget implements murmurate.Node.ResetTarget.
func (e *Engine) ResetTarget(ctx context.Context, t *policy.Target) (policy.Counters, error) {
	set, lookups, err := e.lookupsToReset(ctx, t)
	if err != nil {
		return policy.Counters{}, err
	}

	notFound := e.unused(ctx, lookups) // asked first, because every key is unused after its reset
	c := emptyCounters(set, t, notFound)
	err = e.resetCounters(ctx, set, t, lookups, &c)
	return c, err
}

// Reset implements murmurate.Node.Reset.
func (e *Engine) Reset(ctx context.Context, policyName, key string) (policy.Decision, error) {
	t := &policy.Target{Policy: policyName, Key: key}
	set, lookups, err := e.lookupsToReset(ctx, t)
	if err != nil {
		return policy.Decision{}, err
	}
	var c policy.Counters
	err = e.resetCounters(ctx, set, t, lookups, &c)
	return c.Decision, err
}

// emptyCounters returns a lookup result for t that is allowed and lists no limits. It includes
// any hint on why t may not select the intended client.
func emptyCounters(set *policy.Set, t *policy.Target, notFound bool) policy.Counters {
	c := policy.Counters{
		Decision: policy.Decision{Result: limiter.Result{Allowed: true, Source: limiter.SourceNone}, Policy: t.Policy},
		NotFound: notFound,
	}

	// Attributes that lack a part of the key are no mistake if they find counters, because requests
	// without that part are counted under the same key.
	if notFound || t.Attributes == nil {
		c.Hint, c.Needs = set.TargetHint(t)
	}
	return c
}

// errOnlyShareReset is the error of a reset that a share has decided. Shares report their usage to the
// owner, but not their resets, so the key's real count stays.
var errOnlyShareReset = fmt.Errorf("%w: the key's count is with members that are down or cut off", cluster.ErrUnreachable)

// reset clears all counters of the lookups, and returns the decision that is closest to
// denying afterwards. A request's former key goes first: while that has a quota in use,
// the request resolves to it.
func (e *Engine) reset(ctx context.Context, lookups []lookup) (closest policy.Decision, err error) {
	isDurable := slices.ContainsFunc(lookups, func(l lookup) bool { return l.applied.Plan.Durable() })
	begun := false // some counters have been cleared
	defer func() {
		if err != nil && isDurable && !errors.Is(err, policy.ErrInput) {
			err = fmt.Errorf("%w; repeat the reset", explainFailure(err, begun))
		}
	}()

	for i := range slices.Backward(lookups) {
		l := &lookups[i]
		var d policy.Decision
		if err := e.run(ctx, action{op: limiter.Reset, byFingerprint: true}, l.asCheck(), &d); err != nil {
			return d, err
		}
		begun = true
		if d.Source == limiter.SourceShare {
			return policy.Decision{}, errOnlyShareReset
		}

		// run has cleared only the limits in force. The key may also have counters from another tier.
		for _, p := range e.partsFor(limiter.Reset, l, e.otherLimits(l)) {
			if err := e.send(ctx, time.Time{}, p); err != nil {
				return d, err
			}
		}
		if l.shown && (closest.Limits == nil || !policy.Closer(&closest.Result, &d.Result)) {
			closest = d
			closest.Policy = l.request.Policy
		}
	}
	return closest, nil
}

// unused reports whether the owners say that no limit has usage, a cooldown or a pause for any of
// the lookups.
func (e *Engine) unused(ctx context.Context, lookups []lookup) bool {
	mayBeUsed := func(r limiter.Result) bool { return !r.Source.Whole() || r.ResetAfter > 0 || r.Cooling }
	for i := range lookups {
		l := &lookups[i]
		limits := slices.Concat(l.applied.Plan.Policy().Limits, e.otherLimits(l))
		for _, p := range e.partsFor(limiter.Peek, l, limits) {
			err := e.send(ctx, time.Time{}, p)
			if err != nil || slices.ContainsFunc(p.results, mayBeUsed) {
				return false
			}
		}
	}
	return true
}

// partsFor returns the calls that run op on l's counters for the given limits. It needs several
// if there are more than limiter.MaxCharges limits.
func (e *Engine) partsFor(op limiter.Op, l *lookup, limits []limiter.Limit) (parts []*part) {
	subject := e.counterSubject(&l.request, &l.applied, true)
	for chunk := range slices.Chunk(limits, limiter.MaxCharges) {
		p := *l.applied.Plan.Policy()
		p.Limits = chunk
		next := newPart(op, &policy.Applied{Plan: policy.NewPlan(&p), Cost: 1}, subject)
		e.stampCheck(next, &l.request, nil)
		parts = append(parts, next)
	}
	return parts
}

// otherLimits returns a limit for each counter that the key of l may have besides those
// of the limits in force. A tier or an override has its own counter if it changes a
// limit's algorithm or period. A fingerprint does not tell which prefix or network its key
// belongs to, so the counters of all configured overrides are included.
func (e *Engine) otherLimits(l *lookup) (others []limiter.Limit) {
	inForce := l.applied.Plan.Policy()
	p := l.policy

	seen := make(map[uint64]bool)
	for i := range inForce.Limits {
		seen[inForce.Limits[i].Tag()] = true
	}
	add := func(limits []limiter.Limit) {
		for _, limit := range limits {
			own := p.LimitNamed(limit.Name)
			if own == nil {
				continue
			}
			limit.Name = own.Name
			for _, counter := range p.CounterNames(own) {
				limit.Counter = counter
				if tag := limit.Tag(); !seen[tag] {
					seen[tag] = true
					others = append(others, limit)
				}
			}
		}
	}

	add(l.forms)
	add(e.options.Overrides.Limits(l.request.Policy, e.fingerprint(&l.applied, true)))
	return others
}
