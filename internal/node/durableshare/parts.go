package durableshare

import (
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// parts is a call that is split into its durable limits and the rest. They reach the owner separately.
type parts struct {
	whole         *limiter.Call
	durable, rest part
}

// part is a call for some of another call's limits.
type part struct {
	call    limiter.Call
	results []limiter.Result
}

// durableReceiptBit distinguishes the receipt of the durable part, because the table of an owner settles
// each ID only once. The ID is stored, and any node may settle the receipt, so the bit must not change.
const durableReceiptBit = 1

func split(call *limiter.Call) *parts {
	p := &parts{whole: call}
	p.durable = partOf(call, true)
	if call.Receipt != (limiter.ReceiptID{}) {
		p.durable.call.Receipt.Lo ^= durableReceiptBit
	}
	p.rest = partOf(call, false)
	p.rest.call.ID = limiter.CallID{} // the owner records it with the durable part
	p.rest.call.Stamp = nil
	return p
}

// partOf returns the part of call that has its durable limits, or the part that has the others.
func partOf(call *limiter.Call, durable bool) part {
	p := part{call: *call}
	p.call.Charges = nil
	var estimates []int64
	for i, c := range call.Charges {
		if ledger.IsDurable(c) != durable {
			continue
		}
		p.call.Charges = append(p.call.Charges, c)
		if call.Stamp != nil && i < len(call.Stamp.Estimates) {
			estimates = append(estimates, call.Stamp.Estimates[i])
		}
	}
	if call.Stamp != nil {
		p.call.Stamp = new(*call.Stamp)
		p.call.Stamp.Estimates = estimates
	}
	p.results = make([]limiter.Result, len(p.call.Charges))
	return p
}

// join fills the results of the whole call. The durable part says whether it is a repeat.
func (p *parts) join(results []limiter.Result) {
	durable := p.durable.results
	rest := p.rest.results
	lead := durable[0]
	for i, c := range p.whole.Charges {
		from := &rest
		if ledger.IsDurable(c) {
			from = &durable
		}
		results[i] = (*from)[0]
		*from = (*from)[1:]
		if lead.Repeated && results[i].Allowed {
			results[i].Repeated = true
			results[i].ReceiptOffset = receiptOffset(p.whole, p.durable.call.Receipt.First(&lead))
		}
	}
}

// receiptOffset returns the Result.ReceiptOffset for a repeat of the check whose durable part had the receipt first.
func receiptOffset(repeat *limiter.Call, first limiter.ReceiptID) int32 {
	if repeat.Receipt == (limiter.ReceiptID{}) {
		return 0
	}
	return int32((first.Lo ^ durableReceiptBit) - repeat.Receipt.Lo)
}

// repeatRest admits the other limits without a charge if the durable part is a repeat, and reports
// whether it has. A lease must still have its slots renewed.
func (p *parts) repeatRest() bool {
	repeated := p.durable.results[0].Repeated && p.whole.Lease == limiter.LeaseID{}
	if repeated {
		p.rest.admit(true)
	}
	return repeated
}

func (p *part) admitted() bool { return !slices.ContainsFunc(p.results, cluster.Denied) }

func (p *part) admit(repeated bool) {
	for i := range p.results {
		r := &p.results[i]
		r.Allowed = true
		r.Repeated = repeated
		r.Cooling = false
		r.RetryAfter = 0
	}
}

// failOpen fills p's results for limits that this node does not count.
func (p *part) failOpen() {
	for i, c := range p.call.Charges {
		p.results[i] = limiter.Result{Allowed: true, Source: limiter.SourceFailOpen, Limit: c.Limit.Count}
	}
}
