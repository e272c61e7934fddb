package decide

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// draft is a receipt that is not given out yet. A nil draft belongs to a
// request that asks for none.
type draft struct{ receipt.Receipt }

// draft begins the receipt that r asks for, before anything is charged: what
// was charged must have one.
func (e *Engine) draft(r *policy.Request, applied []policy.Applied) (*draft, error) {
	if !r.Receipt {
		return nil, nil
	}
	d := &draft{receipt.Receipt{
		ID:      token.RandomID[limiter.ReceiptID](),
		Expires: e.clusterTime().Add(limiter.ReceiptLife),
		Node:    e.options.Name,
	}}
	for i := range applied {
		if a := &applied[i]; !a.Exempt && !a.Unlimited && !a.Blocked {
			p := a.Plan.Policy()
			d.Parts = append(d.Parts, receipt.Part{
				Policy: p.Name, Shadow: p.Shadow, Conserve: conserves(a, r), Inline: r.Limit != nil,
				Subject: e.counterSubject(r, a, false), Charged: a.Cost, Limits: settleable(p.Limits), Costs: estimates(a),
			})
		}
	}
	if err := d.Fits(); err != nil {
		return nil, &policy.InputError{Field: "receipt", Detail: err.Error()}
	}
	return d, nil
}

// identify derives the receipt's ID from that of its call and from its expiry. The owner
// remembers the expiry, so a repeat gets the same receipt, and a later use of the ID a new one.
func (d *draft) identify(id limiter.CallID) {
	d.ID = limiter.ReceiptID{Hi: id.Hi, Lo: uint64(d.Expires.UnixMilli())}
}

// adoptFirst makes d, of a call with an ID, the receipt that the first attempt was given.
func (d *draft) adoptFirst(parts []*scratch) {
	for _, s := range parts {
		if r := &s.results[0]; r.Repeated && r.Allowed {
			d.ID = s.call.Receipt.First(r)
			d.Expires = time.UnixMilli(int64(d.ID.Lo))
			break
		}
	}
	if !slices.ContainsFunc(d.Parts, func(p receipt.Part) bool { return p.Place == receipt.Share }) {
		d.Node = "" // only a share is settled by a particular node
	}
}

// clusterTime is the time by which receipts expire.
func (e *Engine) clusterTime() time.Time { return time.Unix(0, e.options.Clock.Now().Wall) }

// settleable are those of limits that have units: a slot is released, whatever
// its holder has cost.
func settleable(limits []limiter.Limit) []limiter.Limit {
	return slices.DeleteFunc(slices.Clone(limits), func(l limiter.Limit) bool { return l.Algorithm == limiter.Concurrency })
}

// finish gives the decision its receipt, unless it denies. parts are the
// answered calls of those policies that were counted, in order.
func (e *Engine) finish(what asking, decision *policy.Decision, parts ...*scratch) {
	d := what.draft
	if d == nil || !decision.Allowed {
		return
	}
	for i, s := range parts {
		p := &d.Parts[i]
		p.Place = placeOf(s.results)
		if !what.charges() {
			p.Charged = 0
			for j := range p.Costs {
				p.Costs[j].Charged = 0
			}
		}
	}
	if what.id != (limiter.CallID{}) {
		d.adoptFirst(parts)
	}
	d.Parts = slices.DeleteFunc(d.Parts, func(p receipt.Part) bool { return len(p.Limits) == 0 })
	decision.Receipt, _ = e.receipts.Sign(&d.Receipt) // the draft did fit
}

// placeOf says who made the charge that results answer. A policy in shadow
// that denies has charged nothing, and nor has a failure mode.
func placeOf(results []limiter.Result) receipt.Place {
	denied := slices.ContainsFunc(results, func(r limiter.Result) bool { return !r.Allowed })
	switch source := results[0].Source; {
	case denied:
		return receipt.Nobody
	case source.Whole():
		return receipt.Owner
	case source == limiter.SourceShare:
		return receipt.Share
	}
	return receipt.Nobody
}
