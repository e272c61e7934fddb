package decide

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Check implements murmurate.Node.Check. It fills the zero decision d, because returning one
// costs a measurable copy. It may replace a fingerprint in r with its key.
func (e *Engine) Check(ctx context.Context, r *policy.Request, d *policy.Decision) error {
	return e.run(ctx, actionOf(r), r, d)
}

// CheckWaiting is Check for a caller that waits and retries: a denial neither starts nor
// extends a cooldown. For reserve, see [limiter.Call.Reserve].
func (e *Engine) CheckWaiting(ctx context.Context, r *policy.Request, reserve bool) (d policy.Decision, err error) {
	a := actionOf(r)
	a.waiting = retries
	if reserve && a.op == limiter.Take {
		a.waiting = reserves
	}
	err = e.run(ctx, a, r, &d)
	return d, err
}

// Preview answers as CheckWaiting would, and charges nothing. A failure shows in the
// decision's source.
func (e *Engine) Preview(ctx context.Context, r policy.Request) (d policy.Decision) {
	if r.Peek && r.Receipt { // the cost is charged at settlement, so one free unit is enough
		r.Cost = 1
		r.Costs = nil
	}
	a := action{op: limiter.Peek, byFingerprint: acceptsFingerprint(&r), waiting: retries}
	r.Peek = true
	r.Receipt = false
	_ = e.run(ctx, a, &r, &d)
	return d
}

// action says what a check does to the counters of its request. A fifth field would keep the
// compiler from holding it in registers.
type action struct {
	op limiter.Op
	// byFingerprint is set if the request's key may be a fingerprint.
	byFingerprint bool
	waiting       waitKind
	// payLater is set if the check takes only concurrency slots. Its settlement charges the
	// other limits.
	payLater bool
}

// waitKind says how a caller waits. The denial of one that waits starts no cooldown.
type waitKind uint8

const (
	doesNotWait waitKind = iota
	retries
	// reserves is like retries, but the caller also accepts a token that is not yet due.
	reserves
)

// actionOf returns the action of an ordinary check or peek.
func actionOf(r *policy.Request) action {
	if r.Peek {
		return action{op: limiter.Peek, byFingerprint: acceptsFingerprint(r)}
	}
	return action{op: limiter.Take}
}

// chargesNow reports whether an admitted request is charged at once.
func (a action) chargesNow() bool {
	return a.op.Properties().Charges && !a.payLater
}

// isLookup reports whether r only selects counters, and so needs no price. That is so for a reset, a
// pause, and the plain peek of a caller that waits, as in [Engine.Preview].
func (a action) isLookup(r *policy.Request) bool {
	return a.op == limiter.Reset || a.op == limiter.Pause || (a.waiting != doesNotWait && a.op == limiter.Peek && !r.Receipt)
}

// check is the state of one request while it is decided. The request is passed beside it,
// because a pointer in pooled memory would move every request to the heap.
//
// Invariants, from prepare until finish signs the receipt:
//
//   - parts[i] belongs to applied[i].
//   - counted points to exactly the parts whose counts field is set, in their order.
//   - If there is a receipt, it has one part for each element of counted.
type check struct {
	action
	// deadline is set if the check has already used some of its time. If it is zero, the
	// router's deadline applies.
	deadline time.Time
	// permit is what a single check holds of the queue, from admit until its calls have ended.
	permit overload.Permit
	// refusal is set if the check has given up in the queue, and must make no call.
	refusal error
	// id is derived from the request's ID, and is zero if it has none.
	id limiter.CallID
	// receipt is the unsigned receipt, or nil if the request asks for none.
	receipt *receipt.Receipt
	// prepaid holds the receipt's parts for the policies that enclosing middleware has charged.
	prepaid []receipt.Part

	// applied holds the policies that apply, and parts has one element for each.
	applied []policy.Applied
	parts   []part
	// keyMemory has the text of the keys in applied that the request has written differently.
	keyMemory []byte
	// counted holds the parts that make a call, in order.
	counted []*part
	// asks holds the calls of counted while they are routed together; see buildAsks.
	asks []route.Ask
	// decisions holds the decision of each part, unless there is only one. The next check reuses
	// their Limits, so those must not reach the caller.
	decisions []policy.Decision
	// bans has one element for each policy in applied that is CooldownOnly, in order.
	bans []ban
	// shared is what the durable share has admitted while the parts are routed together.
	shared durableshare.Request

	sampler   sampler
	unsampled bool // the sampler has skipped this check
}

var checkPool = sync.Pool{New: func() any { return new(check) }}

// release drops the keys that c holds, and returns it to the pool.
func (c *check) release() {
	c.dropKeys()
	c.prepaid = nil
	c.unsampled = false
	c.deadline = time.Time{}
	c.refusal = nil
	c.permit.Release(true) // in case it has ended before its calls
	checkPool.Put(c)
}

// run takes one request through all steps, and times it if the sampler selects it.
func (e *Engine) run(ctx context.Context, a action, r *policy.Request, d *policy.Decision) error {
	c := checkPool.Get().(*check)
	defer c.release()
	c.action = a

	var began time.Duration
	var weight int // how many checks this one's duration stands for
	timed := e.details != nil && c.asksAdmission(r)
	if timed {
		weight = c.sampler.next(e)
		if weight > 0 {
			began = e.Stopwatch()
		}
		c.unsampled = weight == 0
	}

	if err := e.resolve(c, r); err != nil {
		return err
	}
	admitted := e.admit(ctx, c, r)
	if admitted && e.options.Spellings.WereSeparate() {
		e.uniteSpellings(ctx, c, r)
	}
	if admitted {
		e.resolveAtOwners(ctx, c, r)
	}
	if r.Attributes != nil {
		e.deductEnclosing(ctx, c, r)
	}
	if err := e.prepare(c, r); err != nil {
		return err
	}

	e.route(ctx, c)
	err := e.finish(c, r, d)

	if timed {
		// Every cancellation is counted, also in a check that the sampler has skipped.
		decided := err == nil || e.observeFailure(ctx, err)
		if decided && weight > 0 {
			c.sampler.record(began)
			e.details.CheckDuration(e.Stopwatch()-began, weight)
		}
	}
	return err
}

// resolve sets c.applied to the policies that apply to r. The error is a policy.ErrInput.
func (e *Engine) resolve(c *check, r *policy.Request) (err error) {
	if c.byFingerprint {
		if err := e.resolveFingerprint(r); err != nil {
			return err
		}
	}
	o := e.matchOptions(c.byFingerprint)
	o.KeyMemory = &c.keyMemory
	if c.op != limiter.Take && c.isLookup(r) {
		set := e.policies()
		if c.op == limiter.Reset {
			set = e.knownPolicies()
		}
		o.KeyAsWritten = o.KeyAsWritten || c.op == limiter.Reset // a reset takes each spelling in turn
		c.applied, err = e.lookUp(set, c.applied[:0], r, o)
	} else {
		c.applied, err = e.policies().Apply(c.applied[:0], r, o)
		if err != nil {
			e.noteRefusal(r, err)
		}
	}
	if err == nil {
		e.findSubjects(c, r)
	}
	return err
}

// findSubjects gives c a part for each applied policy, with the subject of its key. It must follow every
// change of c.applied.
func (e *Engine) findSubjects(c *check, r *policy.Request) {
	n := len(c.applied)
	c.parts = slices.Grow(c.parts[:0], n)[:n]
	for i := range c.parts {
		p := &c.parts[i]
		p.applied = &c.applied[i]
		if plan := p.applied.Plan; plan.IsUnnamed() && e.options.Spellings.AsWritten() {
			// A member runs release 0.7. It knows only the shared counters, and a key must not get its limit in both kinds.
			p.applied.Plan = plan.WithSharedCounters()
		}
		p.fingerprint = e.fingerprint(p.applied, c.byFingerprint)
		p.subject = e.storedSubject(r, p.applied, p.fingerprint)
	}
}

// resolveAtOwners completes c.applied with what only counters can tell: whether a former key is in
// use, and whether a covering policy has banned the key. Most requests need no call for it.
func (e *Engine) resolveAtOwners(ctx context.Context, c *check, r *policy.Request) {
	if !c.dependsOnCounters() {
		return
	}
	deadline := e.useFormerKeys(ctx, c.applied)
	var covered coveredChecks
	covered.add(e, c, r)
	c.deadline = covered.findBans(ctx, e, deadline)
	e.findSubjects(c, r)
}

// dependsOnCounters reports whether a policy of c has a former key, or only covers the request.
func (c *check) dependsOnCounters() bool {
	for i := range c.applied {
		if a := &c.applied[i]; a.FormerKey != "" || a.CooldownOnly {
			return true
		}
	}
	return false
}

// prepare completes the parts of c, with a call for each policy that counts r. It fails, with a
// policy.ErrInput, only if r gives a budget no cost, asks for a receipt that would be too long, or is an invalid report.
func (e *Engine) prepare(c *check, r *policy.Request) (err error) {
	c.counted = c.counted[:0]
	c.receipt = nil
	c.id = limiter.CallID{}

	blocked := false
	for i := range c.parts {
		p := &c.parts[i]
		a := p.applied
		p.err = nil
		p.cause = 0
		p.cancelled = false

		// A reset also clears what a key had used before it became blocked, exempt or unlimited.
		p.counts = isCounted(a) || c.op == limiter.Reset
		if p.counts {
			c.counted = append(c.counted, p)
			continue
		}
		if a.CooldownOnly {
			// findBans has kept this policy only because it has banned the key.
			p.results = c.bans[0].results
			p.cause = c.bans[0].cause
			c.bans = c.bans[1:]
		}
		denies := a.Blocked || a.CooldownOnly
		if denies && !a.Plan.Policy().Shadow {
			blocked = true
		}
	}

	if r.Receipt {
		c.receipt, err = e.newReceipt(c, r)
		if err != nil {
			return err
		}
		c.recordPeek(r)
	}
	if r.ID != "" {
		e.setCallID(c, r)
	}

	if blocked && c.op != limiter.Pause {
		// The request will be denied, so the other policies must not charge it.
		c.op = limiter.Peek
	}
	if r.CachedDenials != nil {
		if err := r.CachedDenials.Validate(); err != nil {
			return err
		}
		c.op = limiter.Peek
	}
	for _, p := range c.counted {
		// This cannot be refused earlier, because enclosing middleware may have given the cost.
		if err := p.applied.Unpaid(); err != nil && c.chargesNow() && !r.Receipt {
			e.mistakes.refusedUnpaid(p.applied.Plan.Namespace(), err)
			return err
		}
		p.setCall(c, r, p.subject)
		if p.applied.Plan.Durable() {
			e.stampCheck(p, r, c.receipt)
		}
	}
	if invariants.Enabled {
		c.checkInvariants()
	}
	return nil
}

// isCounted reports whether a needs its counters.
func isCounted(a *policy.Applied) bool {
	return !a.Blocked && !a.Exempt && !a.Unlimited && !a.CooldownOnly
}

// route fills the results of c's calls, from their owners or else from the failure modes.
func (e *Engine) route(ctx context.Context, c *check) {
	if c.refusal != nil {
		c.refuse()
		return
	}
	if c.prefersShare() {
		ctx = overload.WithPriority(ctx, overload.Prompt)
	}
	if len(c.counted) != 1 {
		e.routeTogether(ctx, c, c.buildAsks())
		return
	}
	p := c.counted[0] // one call needs no transaction, and so no allocation
	if c.waiting == reserves {
		p.call.Reserve = p.call.Op == limiter.Take && p.call.Stamp == nil
	}
	p.err = e.send(ctx, c.deadline, p)
	if p.err != nil {
		e.fallBack(ctx, p)
	}
}

// send has the owner decide p's call. A zero deadline means the router's.
func (e *Engine) send(ctx context.Context, deadline time.Time, p *part) error {
	if e.closed() {
		return ErrClosed
	}
	return e.options.Router.DoBy(ctx, deadline, &p.call, p.results)
}

// buildAsks returns the calls of c in the form that the router's transactions take.
func (c *check) buildAsks() []route.Ask {
	c.asks = c.asks[:0]
	for _, p := range c.counted {
		c.asks = append(c.asks, route.Ask{Call: &p.call, Results: p.results, Shadow: p.applied.Plan.Policy().Shadow})
	}
	return c.asks
}

// routeTogether routes asks, which are from c.buildAsks, so that all are charged or none.
func (e *Engine) routeTogether(ctx context.Context, c *check, asks []route.Ask) {
	if len(asks) == 0 {
		return
	}
	e.DoAll(ctx, c.deadline, asks, func(i int) {
		p := c.counted[i]
		p.err = asks[i].Err
		p.shared = &c.shared
		e.fallBack(ctx, p)
		p.shared = nil
	})

	e.endShared(ctx, c, asks)
	for i, p := range c.counted {
		a := &asks[i]
		// The router sets Taken after any failure. If the failure mode has then denied the call, p.err
		// tells whether it may have been applied.
		p.taken = a.Taken && (a.Err == nil || a.Admitted())
	}
}

// DoAll is like [route.Router.DoAllBy]. Once the node has closed, every ask fails with ErrClosed.
func (e *Engine) DoAll(ctx context.Context, deadline time.Time, asks []route.Ask, fallBack func(i int)) {
	if e.closed() {
		for i := range asks {
			asks[i].Err = ErrClosed
			fallBack(i)
		}
		return
	}
	e.options.Router.DoAllBy(ctx, deadline, asks, fallBack)
}

// finish builds the decision in d, signs its receipt, and reports it and its events. It returns the
// error of the first call that its owner did not decide.
func (e *Engine) finish(c *check, r *policy.Request, d *policy.Decision) (err error) {
	if invariants.Enabled {
		c.checkInvariants()
	}
	if c.permit.Held() {
		c.permit.Release(c.answered())
	}
	if e.options.Gate.IsShut() {
		e.passGate(c)
	}

	if len(c.parts) == 1 {
		c.parts[0].buildDecision(d)
	} else {
		c.combineDecisions(r, d)
	}
	if r.CachedDenials != nil {
		e.observeCachedDenials(c, r, d)
		return nil
	}

	for _, p := range c.counted {
		if p.err == nil {
			e.noteTimely(p)
			e.tellShare(p)
		} else if err == nil {
			err = p.err
		}
	}

	if c.refusal != nil && d.Source == limiter.SourceFailClosed {
		err = c.refusal // a policy that only covers the request has no call that could say so
	}

	// Most checks have neither thresholds nor amounts, and skip this. A failed call cannot, because its
	// late answer may report a threshold.
	if err != nil || hasDetails(d) {
		e.publishChecked(c)
		if !d.Allowed || !c.chargesNow() {
			clearAmounts(d)
		}
	}
	if err != nil && !d.Allowed && c.op.Properties().Charges {
		err = c.explainRefusal(err)
	}
	if c.receipt != nil && d.Allowed {
		d.Receipt = e.signReceipt(c)
	}
	if r.CachesDenials && !d.Allowed && err == nil {
		d.CacheFor = e.cacheFor(c, r, d)
	}

	if c.asksAdmission(r) {
		e.observe(c, r, d)
		if record := policy.ChargeRecordOf(r.Attributes); record != nil && d.Allowed {
			c.recordCharges(record, d.Receipt)
		}
	}
	if r.ID != "" {
		return checkIDReuse(d, err)
	}
	return err
}

// hasDetails reports whether a limit of d may count money or have crossed a threshold.
func hasDetails(d *policy.Decision) bool {
	for i := range d.Limits {
		if d.Limits[i].Details != nil {
			return true
		}
	}
	return false
}

// combineDecisions fills c.decisions, and merges them into d. Those of exempt and unlimited
// keys are left out, unless there are no others.
func (c *check) combineDecisions(r *policy.Request, d *policy.Decision) {
	const usualPolicies = 4 // more need an allocation
	limited := make([]policy.Decision, 0, usualPolicies)
	c.decisions = slices.Grow(c.decisions[:0], len(c.parts))[:len(c.parts)]
	for i := range c.parts {
		own := &c.decisions[i]
		c.parts[i].buildDecision(own)
		if len(own.Limits) > 0 {
			limited = append(limited, *own)
		}
	}

	switch {
	case len(limited) > 1:
		*d = policy.Combine(limited[0], limited[1:]...) // Combine copies the limits
	case len(limited) == 1:
		*d = limited[0]
		d.Limits = slices.Clone(d.Limits) // the next check reuses the original
	case len(c.decisions) > 0: // the key is exempt or unlimited in every policy
		*d = c.decisions[0]
	default: // no policy applies
		*d = policy.Decision{Allowed: true, Source: limiter.SourceNone, Cost: max(r.Cost, 1)}
	}
}
