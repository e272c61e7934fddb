package decide

import (
	"cmp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node/durableshare"
	"github.com/murmurate/murmurate/internal/node/intent"
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// stampCheck gives p's call a stamp if it has a durable limit. The stamp holds what the owner's ledger needs
// besides the limits; the router adds the ticket. draft is the check's unsigned receipt, or nil.
func (e *Engine) stampCheck(p *part, r *policy.Request, draft *receipt.Receipt) {
	if !cluster.Durable(&p.call) {
		return
	}
	p.stamp = limiter.Stamp{FailsClosed: p.mode == policy.Deny}
	p.call.Stamp = &p.stamp
	e.label(&p.call, p.applied.Plan.Policy(), e.eventClient(p))
	if r.Limit == nil {
		// Only a policy has a scope. An inline limit may have the same name, and must outlive its reset.
		p.stamp.Scope = e.options.Overrides.Scope(p.applied.Plan.Namespace())
		p.stamp.Listing = e.listing(p.applied.Plan.Policy(), storedKey(p))
		p.stamp.Tier = stampedTier(p.applied)
		p.stamp.ShortRaises = e.shortRaises(p.applied)
	}

	linkByCounter(p.call.Charges, p.applied)
	p.taken = false

	if draft == nil {
		p.stamp.CheckedAt = e.options.Clock.Now().Wall
		return
	}

	p.stamp.CheckedAt = draft.CheckedAt()
	switch {
	case p.call.Op != limiter.Peek:
		// Even if the check charges nothing, the owner records the period that its settlement belongs to.
		p.call.Receipt = draft.ID
	case r.Peek && r.ID == "":
		// recordPeek has left this a peek, whose receipt the owner records too. In the remaining cases the
		// call is a peek only because the request is blocked, and its receipt will never be issued.
		p.call.Receipt = draft.ID
		p.stamp.Recorded = true
	}
}

// stampedTier returns the Stamp.Tier of a check.
func stampedTier(a *policy.Applied) string {
	if len(a.Plan.Policy().Tiers.Sets) == 0 {
		return ""
	}
	return cmp.Or(tierOf(a), limiter.NoTier)
}

// listing returns the Stamp.Listing of a policy's calls.
func (e *Engine) listing(of *policy.Policy, key string) limiter.Listing {
	l := limiter.Listing{Keep: int64(of.KeepUsage), Salt: e.options.Overrides.Salt(of.Name)}
	if l.Keep == 0 && slices.ContainsFunc(of.Limits, policy.BillsPeriods) {
		// Owners know the default of the whole policy. Only the call shows that a run-time override bills its key.
		l.Keep = int64(policy.BilledKeepUsage)
	}
	if of.StoreKeys {
		l.Key = key
	}
	return l
}

// storedKey returns the key of p if its policy stores keys, and the call has not named it by its fingerprint.
func storedKey(p *part) string {
	a := p.applied
	if !a.Plan.Policy().StoreKeys || !a.Plan.Durable() {
		return ""
	}
	if named, ok := limiter.ParseSubject(a.Key); ok && named == p.fingerprint {
		return ""
	}
	return strings.Clone(a.Key) // it may point into the caller's buffer
}

// stampSettlement stamps s's call if it has a durable limit. s settles a part of r.
func (e *Engine) stampSettlement(s *settlement, r *receipt.Receipt) {
	if !cluster.Durable(&s.call) {
		return
	}
	s.stamp = limiter.Stamp{CheckedAt: r.CheckedAt(), Recorded: s.part.Recorded}
	s.call.Stamp = &s.stamp
	if current, err := e.policies().Policy(s.part.Policy); err == nil {
		s.stamp.Listing = e.listing(current, s.part.Client.Key)
	}

	// The subject is the key's fingerprint with the salt that the policy had at the check; see storedSubject.
	// Each reset of the whole policy changes that salt.
	fingerprint := cmp.Or(s.part.Client.Fingerprint, s.part.Subject)
	s.stamp.Salt = s.part.Subject.Hi ^ fingerprint.Hi
	resetSince := s.stamp.Salt != e.options.Overrides.Salt(s.part.Policy)
	if !resetSince {
		s.stamp.Scope = e.options.Overrides.Scope(s.part.Policy) // in case the settlement overtakes its check
	}

	e.label(&s.call, s.plan.Policy(), s.part.Client)
	if s.part.Place == receipt.Share {
		for i := range s.call.Charges {
			s.stamp.Estimates = append(s.stamp.Estimates, s.part.Estimate(i))
		}
	}
}

// joinSettlements gives the durable settlements of a receipt an intent, if it has several. The caller
// returns their tickets only if all have succeeded, because reusing a slot deletes its intent.
func (e *Engine) joinSettlements(parts []settlement) {
	var joined []*settlement
	for i := range parts {
		if s := &parts[i]; s.call.Stamp != nil && s.part.Place != receipt.Nobody {
			joined = append(joined, s)
		}
	}
	if len(joined) < 2 {
		return
	}

	calls := make([]*limiter.Call, len(joined))
	for i, s := range joined {
		e.options.Router.IssueTicket(&s.call)
		calls[i] = &s.call
		if s.part.Place == receipt.Share {
			calls[i] = durableshare.OwnersPart(&s.call)
		}
	}

	// The intent's deadline is now. Unlike a check, a settlement cannot be denied, so it does no harm if
	// the owners complete it while this node is still sending it.
	in := intent.New(calls, e.options.Clock.Now().Wall)
	for _, s := range joined {
		s.stamp.Intent = in
	}
}
