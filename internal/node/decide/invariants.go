package decide

import "github.com/murmurate/murmurate/internal/invariants"

// checkInvariants may be called once c is prepared, until its receipt is signed.
func (c *check) checkInvariants() {
	invariants.Check(len(c.parts) == len(c.applied), "check: there is one part for each applied policy")

	counted := 0
	for i := range c.parts {
		p := &c.parts[i]
		invariants.Check(p.applied == &c.applied[i], "check: parts are in the order of applied")
		if !p.counts {
			continue
		}
		invariants.Check(counted < len(c.counted) && c.counted[counted] == p, "check: counted lists the parts that count, in order")
		counted++
		p.checkInvariants()
	}
	invariants.Check(counted == len(c.counted), "check: counted lists no other parts")

	if c.receipt != nil {
		invariants.Check(len(c.receipt.Parts) == len(c.counted), "check: the unsigned receipt has one part for each call")
	}
}

func (p *part) checkInvariants() {
	invariants.Check(len(p.results) == len(p.call.Charges), "part: there is one result for each charge")
	invariants.Check(p.call.Stamp == nil || p.call.Stamp == &p.stamp, "part: a call's stamp is the part's own")
	invariants.Check(p.shared == nil, "part: shared is set only while the failure mode decides")
}

func (b *batch) checkInvariants() {
	invariants.Check(len(b.jobs) == len(b.single), "batch: there is one job for each check in single")
	for k, i := range b.single {
		counted := b.checks[i].counted
		invariants.Check(len(counted) == 1 && b.jobs[k].Call == &counted[0].call, "batch: a job is its check's only call")
	}
	for _, i := range b.multiple {
		invariants.Check(len(b.checks[i].counted) > 1, "batch: a check in multiple has several calls")
	}
}

func (l *lateOwners) checkInvariantsLocked() {
	records := l.records()
	invariants.Check(records == nil || len(records) > 0, "lateOwners: byID is nil if there are no records")
	for _, r := range records {
		invariants.Check(r.lead >= 1 && r.lead <= maxLead, "lateOwners: a lead is between 1 and maxLead")
	}
}
