package murmurate

import (
	"context"
	"sync"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// scratch is the memory of one check in flight.
type scratch struct {
	what    asking
	applied []policy.Applied
	call    limiter.Call
	results []limiter.Result
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// Check decides r.
//
// policy.ErrInput: r is wrong, nothing was decided or charged, and the
// Decision is empty. Any other error (cluster.ErrUnreachable,
// limiter.ErrFull, ErrClosed) says why the owner did not decide; the Decision
// is then the failure mode's, and ignoring the error is safe. Only a caller
// who left (ctx was cancelled, with whatever cause) is denied whatever the
// failure mode says: to leave must not be a way around a limit.
func (n *Node) Check(ctx context.Context, r policy.Request) (policy.Decision, error) {
	op := opOf(&r)
	return n.do(ctx, asking{op: op, named: byFingerprint(op, &r)}, &r)
}

// asking is what somebody asks of the counters that a request is about.
type asking struct {
	op limiter.Op
	// named: the request's key may be the fingerprint that somebody saw.
	named bool
	// patient: it is who waits for their turn, as limiter.Call says.
	patient bool
	// free: slots are occupied, and of other limits nothing is charged yet.
	free bool
	// draft is the receipt that the request asks for. Nil: none.
	draft *draft
}

// charges reports whether what is admitted is charged at once.
func (a *asking) charges() bool { return a.op != limiter.Peek && !a.free }

func opOf(r *policy.Request) limiter.Op {
	if r.Peek {
		return limiter.Peek
	}
	return limiter.Take
}

// Allow asks whether one request of key may pass in the named policy, and
// charges what the policy says that a request costs. It is Check with the
// least to say; the errors are Check's. A denial is no error: look at
// Decision.Allowed.
func (n *Node) Allow(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return n.Check(ctx, policy.Request{Policy: policyName, Key: key})
}

// AllowN is Allow at a cost of units. At 0 it asks whether a request of cost
// 1 would pass, and charges nothing.
func (n *Node) AllowN(ctx context.Context, policyName, key string, units int64) (policy.Decision, error) {
	r := policy.Request{Policy: policyName, Key: key, Cost: units}
	if units != 0 {
		return n.Check(ctx, r)
	}
	r.Peek, r.Cost = true, 1
	d, err := n.Check(ctx, r)
	d.Cost, d.Delay = 0, 0
	return d, err
}

// Peek answers as Allow would, and charges nothing. Like Allow it is about the
// counter of key as given, not about one of a key that the policy makes.
func (n *Node) Peek(ctx context.Context, policyName, key string) (policy.Decision, error) {
	return n.Check(ctx, policy.Request{Policy: policyName, Key: key, Peek: true})
}

// Take charges one unit of key by a limit made in code, which needs no
// policy:
//
//	d, err := node.Take(ctx, "user:42", limiter.PerMinute(100).WithBurst(20))
//
// The limit's name, algorithm and period identify the counter; what goes by
// another name counts apart. The errors are Check's.
func (n *Node) Take(ctx context.Context, key string, limit limiter.Limit) (policy.Decision, error) {
	return n.Check(ctx, policy.Request{Key: key, Limit: &limit})
}

// Reset makes the counters of key in the named policy as if unused, and
// returns what a check would then see. Where the policy makes keys of requests
// those are meant as well: "k1" is also the counter of requests that have k1
// where the policy looks first, such as header:x-api-key=k1. The Decision is
// that of the counter closest to denying. After an error other than
// policy.ErrInput nothing is known to be reset. As for Peek and OwnerOf, key
// may be its Fingerprint instead. Another node that has just denied the key may
// go on doing so for up to a second.
func (n *Node) Reset(ctx context.Context, policyName, key string) (policy.Decision, error) {
	keys, err := n.Policies().LookupKeys(policyName, key)
	if err != nil {
		return policy.Decision{}, err
	}
	var closest policy.Decision
	for i, key := range keys {
		d, err := n.do(ctx, asking{op: limiter.Reset, named: true}, &policy.Request{Policy: policyName, Key: key})
		if err != nil {
			return d, err
		}
		if i == 0 || policy.Closer(&d.Result, &closest.Result) {
			closest = d
		}
	}
	return closest, nil
}

// do decides r.
func (n *Node) do(ctx context.Context, what asking, r *policy.Request) (d policy.Decision, err error) {
	s := scratches.Get().(*scratch)
	defer s.release()
	if err := n.resolve(what, r, s); err != nil {
		return d, err
	}
	if len(s.applied) != 1 {
		return n.every(ctx, s.what, r, s.applied)
	}
	if n.begin(r, s, &d) {
		if err = n.ask(ctx, s); err != nil {
			n.undecided(ctx, mode(&s.applied[0], r), err, s)
		}
		n.conclude(r, s, &d)
	}
	return d, err
}

// resolve finds the policies that apply to r, and the receipt that it asks for. The error
// is a policy.ErrInput.
func (n *Node) resolve(what asking, r *policy.Request, s *scratch) (err error) {
	if what.named {
		if err := n.spell(r); err != nil {
			return err
		}
	}
	if s.applied, err = n.Policies().Apply(s.applied[:0], r, n.matching(what.named)); err != nil {
		return err
	}
	s.what = what
	s.what.draft, err = n.draft(r, s.applied)
	return err
}

// begin prepares the call for a request that one policy applies to, and reports whether
// there is one. Otherwise nothing is counted, and d is the decision.
func (n *Node) begin(r *policy.Request, s *scratch, d *policy.Decision) bool {
	a := &s.applied[0]
	if free, uncounted := a.Uncounted(); uncounted && s.what.op != limiter.Reset {
		*d = free
		n.finish(s.what, d)
		n.announce(r, s, d)
		return false
	}
	s.prepare(s.what, r, n.counterSubject(r, a, s.what.named), a)
	return true
}

// conclude makes d of the results of that call.
func (n *Node) conclude(r *policy.Request, s *scratch, d *policy.Decision) {
	a := &s.applied[0]
	a.Plan.DecideInto(d, a.Cost, s.results)
	d.OnUnreachable = mode(a, r)
	n.finish(s.what, d, s)
	n.announce(r, s, d)
}

// announce tells of d, unless it is a look or a reset, which decide about nobody.
func (n *Node) announce(r *policy.Request, s *scratch, d *policy.Decision) {
	if s.what.op == limiter.Take || s.what.draft != nil {
		n.observe(r, &s.applied[0], d)
	}
}

// release gives s back, without the keys that it held.
func (s *scratch) release() {
	clear(s.applied)
	scratches.Put(s)
}

// prepare makes s the call that a, which applies to r, stands for.
func (s *scratch) prepare(what asking, r *policy.Request, subject limiter.Subject, a *policy.Applied) {
	s.call.Op, s.call.Patient, s.call.Receipt = what.op, what.patient, limiter.ReceiptID{}
	if what.draft != nil && what.charges() {
		s.call.Receipt = what.draft.ID
	}
	s.call.Subject, s.call.Conserve = subject, conserves(a, r)
	s.call.Charges = a.Plan.Charges(s.call.Charges[:0], a.Cost)
	for i := range s.call.Charges {
		if c := &s.call.Charges[i]; what.free && c.Limit.Algorithm != limiter.Concurrency {
			c.Cost = 0
		}
	}
	s.results = append(s.results[:0], make([]limiter.Result, len(s.call.Charges))...)
}

// mode is the failure mode in force. Of a durable limit nobody has a share: what
// its counter holds is on the owner's disk, and nowhere else.
func mode(a *policy.Applied, r *policy.Request) policy.Unreachable {
	m := a.Plan.OnUnreachable()
	if r.OnUnreachable != nil {
		m = *r.OnUnreachable
	}
	if m == policy.Local && a.Plan.Durable() {
		return policy.Deny
	}
	return m
}

// conserves reports whether all sides of a cut together must keep the limits of a.
func conserves(a *policy.Applied, r *policy.Request) bool {
	if r.OnCut != nil {
		return *r.OnCut == policy.Conserve
	}
	return a.Plan.Policy().OnCut == policy.Conserve
}

// ask has the call of s decided by its owner.
func (n *Node) ask(ctx context.Context, s *scratch) error {
	if n.hasEnded() {
		return ErrClosed
	}
	return n.router.Do(ctx, &s.call, s.results)
}
