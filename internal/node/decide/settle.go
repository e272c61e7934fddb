package decide

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Settle implements murmurate.Node.Settle, SettleCosts and SettleUsage.
func (e *Engine) Settle(ctx context.Context, receiptText string, actual Actual) (policy.Decision, error) {
	b, err := e.openReceipt(receiptText, actual)
	if err != nil {
		return policy.Decision{}, err
	}
	return e.settle(ctx, b)
}

// Outcomes of a settlement, as metric labels.
const (
	outcomeSettled = "settled"
	outcomeRefused = "refused"
	outcomeFailed  = "failed"
)

func (e *Engine) observeSettlement(outcome string) {
	if o := e.options.Observer; o != nil {
		o.Settlement(outcome)
	}
}

// openReceipt verifies a receipt and assigns the actual costs to its limits. An error is a
// policy.ErrInput, and is counted as a refused settlement.
func (e *Engine) openReceipt(receiptText string, actual Actual) (b *bill, err error) {
	defer func() {
		if err != nil {
			e.observeSettlement(outcomeRefused)
		} else if b.usage != nil {
			e.mistakes.noteUsage(b.usage)
		}
	}()
	if actual.cost < 0 || actual.cost > limiter.MaxCount {
		detail := fmt.Sprintf("must be 0 to %d, got %d", int64(limiter.MaxCount), actual.cost)
		return nil, &policy.InputError{Field: "cost", Detail: detail}
	}

	r, err := e.receipts.Open(receiptText, e.Now())
	if err != nil {
		return nil, &policy.InputError{Field: "receipt", Detail: err.Error(), Expired: errors.Is(err, receipt.ErrExpired)}
	}
	set := e.policies()
	for i := range r.Parts {
		useCurrentNames(&r.Parts[i], set)
	}
	if !actual.named || !actual.skipsUnpriced {
		return newBill(r, actual, set)
	}

	// This caller cannot correct its costs. Leaving out those without a price lets the others be settled.
	skipped, err := policy.SkipUnpriced(actual.costs, func(costs policy.Costs) (err error) {
		actual.costs = costs
		b, err = newBill(r, actual, set)
		return err
	})
	if err == nil && len(skipped) > 0 {
		e.mistakes.warnOfUnpriced(skipped)
	}
	return b, err
}

// useCurrentNames gives the limits of p the names that they have in set. A receipt knows a limit only by
// its counter, which keeps the old name when the limit is renamed.
func useCurrentNames(p *receipt.Part, set *policy.Set) {
	current, err := set.Policy(p.Policy)
	if err != nil || p.Inline {
		return
	}
	for i := range p.Limits {
		l := &p.Limits[i]
		j := slices.IndexFunc(current.Limits, func(own limiter.Limit) bool { return own.Counter == l.Name })
		if j >= 0 {
			l.Counter = l.Name
			l.Name = current.Limits[j].Name
		}
	}
}

// settle charges or refunds the difference between b's actual and estimated costs, and reports
// the outcome to the observer.
func (e *Engine) settle(ctx context.Context, b *bill) (policy.Decision, error) {
	d, err := e.settleAll(ctx, b)
	switch {
	case err == nil:
		e.observeSettlement(outcomeSettled)
	case !cancelled(ctx):
		e.observeSettlement(outcomeFailed)
	case e.details != nil:
		e.details.SettlementCancelled()
	}
	return d, err
}

// settleAll settles all parts of a receipt.
func (e *Engine) settleAll(ctx context.Context, b *bill) (policy.Decision, error) {
	r := b.receipt
	if len(r.Parts) == 0 {
		return policy.Decision{Allowed: true, Source: limiter.SourceNone, Cost: b.cost}, nil
	}
	if e.closed() {
		return policy.Decision{}, ErrClosed
	}

	parts := make([]settlement, len(r.Parts))
	for i := range r.Parts {
		parts[i].prepare(r, i, b.actual[i]...)
		parts[i].call.Unawaited = b.unawaited
		e.stampSettlement(&parts[i], r)
	}

	e.joinSettlements(parts)
	e.sendSettlements(ctx, r, parts)
	e.noteSettled(r)

	// Events are published even if another part has failed. When the caller repeats the settlement, the
	// parts that have succeeded will cross no threshold.
	for i := range parts {
		s := &parts[i]
		e.publish(&s.call, s.plan.Policy(), s.part.Client, s.results, s.err)
	}
	if err := settlementError(parts); err != nil {
		return policy.Decision{}, err // the tickets are not returned; see joinSettlements
	}

	decisions := make([]policy.Decision, len(parts))
	for i := range parts {
		s := &parts[i]
		e.options.Router.ReturnTicket(&s.call)
		e.logCappedDebt(s, b.actual[i])
		e.showCurrentCounters(ctx, s)
		e.finishSettlement(s, b.actual[i], &decisions[i])
	}

	d := policy.Combine(decisions[0], decisions[1:]...)
	d.Repeated = allRepeated(parts)
	return d, nil
}

// sendSettlements settles each part of r where it was charged, and sets its results or its error.
func (e *Engine) sendSettlements(ctx context.Context, r *receipt.Receipt, parts []settlement) {
	var asks []route.Ask
	var asked []int // the index in parts of each ask
	for i := range r.Parts {
		if r.Parts[i].Place == receipt.Owner {
			asks = append(asks, route.Ask{Call: &parts[i].call, Results: parts[i].results})
			asked = append(asked, i)
		} else {
			parts[i].err = e.settleWithoutOwner(ctx, r, &parts[i])
		}
	}

	e.options.Router.DoAll(ctx, asks, func(int) {}) // no failure mode: it can be tried again
	for j, i := range asked {
		parts[i].err = asks[j].Err
		e.shareSettlement(ctx, &parts[i])
	}
}

// finishSettlement sets d to the decision of a part that was settled at the actual costs, and reports
// the usage of its quotas.
func (e *Engine) finishSettlement(s *settlement, actual []int64, d *policy.Decision) {
	*d = s.plan.Decide(0, s.results)
	d.Cost = actual[d.Closest()]
	setAmounts(d, s.results, func(i int) int64 { return actual[i] })

	// Only a configured policy is reported, because the name of an inline limit must not become a label.
	_, err := e.policies().Policy(s.part.Policy)
	if err == nil && e.options.Observer != nil {
		e.observeQuotas(s.plan, d)
	}
}

// showCurrentCounters updates the results of s from a peek if its whole policy was reset since the
// check. The settlement has then changed counters that the key no longer uses.
func (e *Engine) showCurrentCounters(ctx context.Context, s *settlement) {
	current := cmp.Or(s.part.Client.Fingerprint, s.part.Subject)
	current.Hi ^= e.options.Overrides.Salt(s.part.Policy)
	if current == s.part.Subject || s.part.Inline || !s.results[0].Source.Whole() {
		return
	}

	peek := limiter.Call{Op: limiter.Peek, Subject: current, Conserve: s.call.Conserve, Charges: s.plan.Charges(nil, 0)}
	asks := []route.Ask{{Call: &peek, Results: make([]limiter.Result, len(s.results))}}
	e.options.Router.DoAll(ctx, asks, func(int) {})
	if asks[0].Err != nil {
		return // the settlement has succeeded all the same
	}

	for i, r := range asks[0].Results {
		shown := &s.results[i]
		shown.Remaining = r.Remaining
		shown.Excess = r.Excess
		shown.NextUnit = r.NextUnit
		shown.ResetAfter = r.ResetAfter
	}
}

// allRepeated reports whether the parts that were charged had all been settled before.
func allRepeated(parts []settlement) (repeated bool) {
	for i := range parts {
		for _, r := range parts[i].results {
			if !r.Repeated && r.Source != limiter.SourceFailOpen {
				return false
			}
			repeated = repeated || r.Repeated
		}
	}
	return repeated
}

// logCappedDebt warns about each bucket that a settlement has taken to the debt cap.
func (e *Engine) logCappedDebt(s *settlement, actual []int64) {
	for i, c := range s.call.Charges {
		l := c.Limit
		r := &s.results[i]
		exceedsEstimate := c.Cost > s.call.Charged
		if !exceedsEstimate || !l.Algorithm.Properties().Bucket {
			continue
		}

		maxDebt := cmp.Or(e.options.MaxDebt, l.DefaultMaxDebt())
		if r.Remaining == 0 && r.NextUnit >= maxDebt-l.RefillTime(1) { // not one more unit fits
			key := s.part.Subject
			key.Hi ^= e.options.Overrides.Salt(s.part.Policy) // back to the key's fingerprint
			e.warnings.debtCapped(s.part.Policy, l.Name, key, actual[i], maxDebt)
		}
	}
}

// settleWithoutOwner settles a part that no owner has charged. A share's charge can be settled
// by any node if the limit is durable, and otherwise only by the node that made it.
func (e *Engine) settleWithoutOwner(ctx context.Context, r *receipt.Receipt, s *settlement) error {
	if s.part.Place == receipt.Share && cluster.Durable(&s.call) {
		return e.options.DurableShare.Settle(ctx, e.options.Router, &s.call, s.results, r.Node == e.options.Name)
	}
	if s.part.Place == receipt.Share && r.Node == e.options.Name {
		return e.options.Share.Do(&s.call, s.results, false)
	}

	// Nothing was charged, or the charge is in another node's share, which this node cannot change.
	for i := range s.results {
		s.results[i] = limiter.Result{Allowed: true, Source: limiter.SourceFailOpen, Limit: s.part.Limits[i].Count}
	}
	return nil
}

// settlement settles one part of a receipt.
type settlement struct {
	part    *receipt.Part
	plan    *policy.Plan
	call    limiter.Call
	stamp   limiter.Stamp // the memory of call.Stamp
	results []limiter.Result
	err     error
}

// prepare makes s the settlement of part i of r, with an actual cost for each limit.
//
// A call has one Charged for all its limits, and the owner applies only each cost's
// difference from it. So Charged is the highest estimate, and each cost is raised by
// as much as its own estimate is lower.
func (s *settlement) prepare(r *receipt.Receipt, i int, actual ...int64) {
	s.part = &r.Parts[i]
	s.plan = policy.NewPlan(&policy.Policy{Name: s.part.Policy, Shadow: s.part.Shadow, Limits: limitsOf(s.part)})
	s.call = limiter.Call{
		Op:       limiter.Settle,
		Subject:  s.part.Subject,
		Conserve: s.part.Conserve,
		Receipt:  r.ID,
		Charges:  s.plan.Charges(nil, 0),
	}

	for j := range s.call.Charges {
		s.call.Charged = max(s.call.Charged, s.part.Estimate(j))
	}
	for j := range s.call.Charges {
		s.call.Charges[j].Cost = actual[j] + (s.call.Charged - s.part.Estimate(j)) //nolint:gosec // actual has a cost for each limit
		if s.part.Inline {
			s.call.Charges[j].Origin = limiter.OriginInline
		}
	}
	s.results = make([]limiter.Result, len(s.call.Charges))
}

// limitsOf returns the limits of p. A receipt has their counters in place of their names, which must not
// show in the decision of an inline limit that has no name.
func limitsOf(p *receipt.Part) []limiter.Limit {
	if p.Policy != policy.InlineName {
		return p.Limits
	}
	limits := slices.Clone(p.Limits)
	for i := range limits {
		limits[i].Counter = limits[i].Name
		limits[i].Name = policy.InlineName
	}
	return limits
}

// settlementError returns an error that names the parts that failed, or nil if none did.
func settlementError(parts []settlement) error {
	var done, failed []string
	var causes []error
	for i := range parts {
		name := parts[i].part.Policy
		if err := parts[i].err; err != nil {
			failed = append(failed, name)
			causes = append(causes, err)
		} else {
			done = append(done, name)
		}
	}
	if causes == nil {
		return nil
	}

	also := ""
	if done != nil {
		also = fmt.Sprintf(" (settled for %s)", strings.Join(done, ", "))
	}
	cause := joinCauses(causes)
	outcome := "not settled"
	if errors.Is(cause, limiter.ErrMaybeApplied) {
		outcome = "possibly not settled"
	}

	hasDurable := slices.ContainsFunc(parts, func(s settlement) bool { return s.call.Stamp != nil })
	if hasDurable {
		cause = explainFailure(cause, done != nil)
	}
	return fmt.Errorf("murmurate: %s for %s%s; settle again with the same receipt: %w",
		outcome, strings.Join(failed, ", "), also, cause)
}

// joinCauses is like errors.Join, but keeps the text on one line and gives each cause once.
func joinCauses(causes []error) error {
	joined := causes[0]
	for _, cause := range causes[1:] {
		if !strings.Contains(joined.Error(), cause.Error()) {
			joined = fmt.Errorf("%w; %w", joined, cause)
		}
	}
	return joined
}
