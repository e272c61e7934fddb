package decide

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/node/intent"
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// transferNamespace separates the IDs of transfers from those of checks. No policy can have this name.
const transferNamespace = "\x00transfer"

// moveOutcome says what has become of the counts of one spelling. A higher value leaves more behind.
type moveOutcome uint8

const (
	// movedAll is also the outcome if there were none.
	movedAll moveOutcome = iota
	// movedSome means that the destination has all that can move now, and that the source must be asked again.
	movedSome
	notMoved
	// staysAtSource means that the source must decide the request, because it has a ban, a pause or open receipts.
	// Its counts move once those have ended.
	staysAtSource
)

// moveCounts moves what a's policy has counted under the key from to a's key.
func (e *Engine) moveCounts(ctx context.Context, set *policy.Set, a *policy.Applied, from string) moveOutcome {
	configured, err := set.Policy(a.Plan.Namespace())
	if err != nil { // a reload has just removed it
		return notMoved
	}
	forms := set.LimitSummary(configured.Name).Forms
	destination := &lookup{request: policy.Request{Policy: configured.Name}, applied: *a, policy: configured, forms: forms}
	source := new(*destination)
	source.applied.Key = from

	peek := e.peekAt(source)
	err = e.send(ctx, time.Time{}, peek)
	isPartial := func(r limiter.Result) bool { return !r.Source.Whole() }
	switch {
	case err == nil && slices.ContainsFunc(peek.results, func(r limiter.Result) bool { return r.Cooling }):
		return staysAtSource
	case err != nil || slices.ContainsFunc(peek.results, isPartial):
		return notMoved
	}

	// The key may also have counters from another tier. The slots of a concurrency limit stay with their leases.
	limits := slices.Concat(a.Plan.Policy().Limits, e.otherLimits(destination))
	inUse := slices.ContainsFunc(peek.results, func(r limiter.Result) bool { return r.ResetAfter > 0 })
	if !inUse && !a.Plan.Durable() && len(limits) == len(peek.results) {
		return movedAll
	}
	limits = slices.DeleteFunc(limits, func(l limiter.Limit) bool { return l.Algorithm == limiter.Concurrency })

	outcome := movedAll
	for chunk := range slices.Chunk(limits, limiter.MaxCharges) {
		outcome = max(outcome, e.transfer(ctx, source, destination, chunk))
		if outcome == staysAtSource {
			break
		}
	}
	return outcome
}

// transfer moves the usage of some limits, and may change those. The destination gets it first, so that a check
// never finds it in neither place.
func (e *Engine) transfer(ctx context.Context, source, destination *lookup, limits []limiter.Limit) moveOutcome {
	for i := range limits {
		limits[i].NotifyAt = limiter.Thresholds{} // another tier's count could re-arm them
	}
	from := e.counterSubject(&source.request, &source.applied, false)
	to := e.counterSubject(&destination.request, &destination.applied, false)
	units := make([]int64, len(limits))
	periods := make([]limiter.SourcePeriod, len(limits))
	newStep := func(step limiter.TransferStep, at *lookup) *part {
		t := &limiter.Transfer{Step: step, Pair: from.Lo ^ to.Lo, Periods: slices.Clone(periods)}
		change := &limiter.Adjustment{Units: slices.Clone(units), Survey: step == limiter.TransferOffer, Transfer: t}
		p := e.adjustmentPart(new(policy.Adjustment), at, limits, change)
		p.call.ID = limiter.CallID(e.options.Identity.Subject(transferNamespace, fmt.Sprint(from, limits[0].Tag())))
		return p
	}

	offer := newStep(limiter.TransferOffer, source)
	if e.send(ctx, time.Time{}, offer) != nil {
		return notMoved
	}
	outcome := movedAll
	for i, c := range offer.call.Charges {
		r := &offer.results[i]
		if !ledger.IsDurable(c) {
			units[i] = max(c.Limit.Capacity()-r.Remaining, 0) + r.Excess
			continue
		}
		o := ledger.OfferOf(r)
		units[i] = o.Total
		periods[i] = o.Period
		if o.Partial {
			outcome = movedSome
		}
		if o.Total > 0 && o.Count != limiter.UnknownCount {
			// What was within the source's count must not become excess because this call has a lower tier.
			limits[i].Count = o.Count
			limits[i].Anchor = int(o.Anchor)
		}
	}
	if outcome == movedSome && e.mayAwaitReceipts(ctx, destination) {
		return staysAtSource
	}
	if slices.Max(units) == 0 {
		return outcome
	}

	receive := newStep(limiter.TransferReceive, destination)
	release := newStep(limiter.TransferRelease, source)
	release.stamp.Key = "" // the source has no further use for its text

	// The destination stores the release as an intent, which its owner sends if this node does not. Reusing the
	// ticket's slot would delete that, so the ticket is returned only once both steps are done.
	receive.stamp.Intent = intent.New([]*limiter.Call{&release.call}, e.options.Clock.Now().Wall)
	e.options.Router.IssueTicket(&receive.call)
	if e.send(ctx, time.Time{}, receive) != nil {
		return notMoved
	}
	e.tellShare(receive)
	if e.send(ctx, time.Time{}, release) != nil {
		return movedSome
	}
	e.options.Router.ReturnTicket(&receive.call)
	return outcome
}

// mayAwaitReceipts reports whether a source with open receipts may go on deciding. Their estimates cannot move, so
// the destination would admit that much more. The source has the key's whole count only while the destination
// is unused. And a busy key always has open receipts, so the wait ends with those that the source had at first.
func (e *Engine) mayAwaitReceipts(ctx context.Context, destination *lookup) bool {
	if e.options.Spellings.Age() > limiter.ReceiptLife {
		return false
	}
	peek := e.peekAt(destination)
	mayBeUsed := func(r limiter.Result) bool { return r.ResetAfter > 0 || !r.Source.Whole() }
	return e.send(ctx, time.Time{}, peek) == nil && !slices.ContainsFunc(peek.results, mayBeUsed)
}

// peekAt returns a peek of l's counters that starts no cooldown.
func (e *Engine) peekAt(l *lookup) *part {
	peek := newPart(limiter.Peek, &l.applied, e.counterSubject(&l.request, &l.applied, false))
	peek.call.Patient = true
	return peek
}

// noteSettled makes the node look at the spellings of all keys again, if r may have charged one that has moved.
// An owner keeps the estimates only of the receipts that it has recorded.
func (e *Engine) noteSettled(r *receipt.Receipt) {
	s := e.options.Spellings
	isUnrecorded := func(p receipt.Part) bool {
		return !p.Recorded && slices.ContainsFunc(p.Limits, func(l limiter.Limit) bool { return l.Durable })
	}
	if s.WereSeparate() && s.MayBeSeparateAt(r.CheckedAt()) && slices.ContainsFunc(r.Parts, isUnrecorded) {
		s.ForgetUnited()
	}
}
