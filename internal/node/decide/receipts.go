package decide

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/node/receipt"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// newReceipt returns the unsigned receipt for c. It runs before the charge, so that a request
// whose receipt would be too long is refused without being charged.
func (e *Engine) newReceipt(c *check, r *policy.Request) (*receipt.Receipt, error) {
	draft := &receipt.Receipt{
		ID:      token.RandomID[limiter.ReceiptID](),
		Expires: e.Now().Add(limiter.ReceiptLife),
		Node:    e.options.Name,
	}

	for _, counted := range c.counted {
		draft.Parts = append(draft.Parts, e.receiptPart(r, counted))
	}

	// signReceipt may add every prepaid part, and must not fail then.
	longest := *draft
	longest.Parts = append(slices.Clip(longest.Parts), c.prepaid...)
	if err := longest.Fits(); err != nil {
		return nil, &policy.InputError{Field: "receipt", Detail: err.Error()}
	}
	return draft, nil
}

// recordPeek turns a peek with a receipt into a check that costs nothing, if an owner must remember
// its ID or the period of a durable limit. A peek would leave no record.
func (c *check) recordPeek(r *policy.Request) {
	if c.op != limiter.Peek {
		return
	}
	hasDurable := slices.ContainsFunc(c.counted, func(p *part) bool { return p.applied.Plan.Durable() })

	// A check that costs nothing tests only for one free unit. A peek that asks for more stays a peek.
	// The owner records its receipt too, but answers without waiting for the disk.
	needsPeriod := hasDurable && !slices.ContainsFunc(c.counted, costsSeveralUnits)
	if r.ID != "" || needsPeriod {
		c.op = limiter.Take
		c.payLater = true
	}
}

func costsSeveralUnits(p *part) bool {
	return slices.ContainsFunc(p.applied.Charges(nil), func(c limiter.Charge) bool { return c.Cost > 1 })
}

// receiptPart returns what a receipt records of one policy, except for its Place.
func (e *Engine) receiptPart(r *policy.Request, counted *part) receipt.Part {
	a := counted.applied
	p := a.Plan.Policy()
	recorded := receipt.Part{
		Policy:   p.Name,
		Shadow:   p.Shadow,
		Conserve: conserves(a, r),
		Inline:   r.Limit != nil,
		Subject:  e.storedSubject(r, a, counted.fingerprint),
		Charged:  a.Cost,
		Limits:   settleable(p.Limits),
		Costs:    estimates(a),
		Quote:    a.Quote(),
		Client:   e.eventClient(counted),
		// This reserves room in the receipt. signReceipt sets the real value.
		Recorded: a.Plan.Durable(),
	}

	for i := range recorded.Limits {
		l := &recorded.Limits[i]
		l.SpillTo = spillingToCounter(l, p.Limits).SpillTo
	}
	if !recorded.Inline && recorded.Subject != counted.fingerprint {
		// A reset of the whole policy has salted the subject. The settlement needs the fingerprint to tell
		// whether there has been another reset since.
		recorded.Client.Fingerprint = counted.fingerprint
	}

	if key := storedKey(counted); key != "" {
		// The settlement may be the first call that counts, and must then bring the key to store.
		recorded.Client = receipt.Client{Fingerprint: counted.fingerprint, Key: key}
	}
	return recorded
}

// settleable returns limits without the concurrency limits, whose slots have no cost to settle.
func settleable(limits []limiter.Limit) []limiter.Limit {
	return slices.DeleteFunc(slices.Clone(limits), func(l limiter.Limit) bool { return l.Algorithm == limiter.Concurrency })
}

// signReceipt records in c's receipt what was charged and where, and returns it as a token.
func (e *Engine) signReceipt(c *check) string {
	for i, counted := range c.counted {
		p := &c.receipt.Parts[i]
		p.Place = placeOf(counted.results)
		p.Recorded = p.Place == receipt.Owner && counted.call.Stamp != nil && c.op != limiter.Peek
		if !c.chargesNow() {
			p.ClearEstimates()
		}
	}

	c.addPrepaid()
	if c.id != (limiter.CallID{}) {
		c.useFirstReceipt()
	}

	// A policy with only concurrency limits has nothing to settle.
	c.receipt.Parts = slices.DeleteFunc(c.receipt.Parts, func(p receipt.Part) bool { return len(p.Limits) == 0 })
	text, _ := e.receipts.Sign(c.receipt) // newReceipt has checked the length
	return text
}

// useFirstReceipt makes the receipt of a check with an ID equal to that of its first attempt.
func (c *check) useFirstReceipt() {
	for _, p := range c.counted {
		if r := &p.results[0]; r.Repeated && r.Allowed {
			c.receipt.ID = p.call.Receipt.First(r)
			c.receipt.Expires = time.UnixMilli(int64(c.receipt.ID.Lo)) // see setCallID
			break
		}
	}

	// A repeat may arrive at another node, so the receipt names none, unless this node's share must settle it.
	usesShare := slices.ContainsFunc(c.receipt.Parts, func(p receipt.Part) bool { return p.Place == receipt.Share })
	if !usesShare {
		c.receipt.Node = ""
	}
}

// placeOf returns where a call with these results was charged. Nothing was charged if a shadow
// policy denied it, or if it failed open.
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
