package replica

import "github.com/murmurate/murmurate/internal/invariants"

// checkInvariants checks those of [Replica], in test builds. It skips large replicas, whose tests it would slow down.
func (r *Replica) checkInvariants() {
	if !invariants.Enabled || len(r.changes.log) > 500 {
		return
	}

	var tally [states]int
	for _, held := range r.records {
		tally[held.state]++
	}
	invariants.Check(tally == r.tally, "the tally counts the records")

	logged := 0
	for _, c := range r.changes.log {
		if r.isCurrent(c) {
			logged++
		}
	}
	invariants.Check(logged == len(r.records)+r.ended.count, "the log has each record and each range")
}
