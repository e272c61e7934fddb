package ledgersim

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// scope is that of all calls.
var scope = limiter.CounterScope{Policy: 1}

// policyGroup is the group that a node gives the charges of that scope.
var policyGroup = limiter.GroupOfHash(scope.Policy)

// judgeUsage checks the closed periods of a key. Each call costs the same in its daily and its hourly limit,
// so the hours must add up to the day, which the auditor has judged. Only a reset treats them differently.
func (w *world) judgeUsage(k *key) {
	p := partitionOf(k.subject)
	owner := w.running()[0].node.locate(p)
	reader := ledger.UsageReader{Scope: scope}
	reader.Copy(owner.ledger, owner.Now(), p)
	sums := make(map[uint64]int64)
	for a := range reader.Accounts {
		if a.Fingerprint != k.subject {
			continue
		}
		if a.Key != k.name() {
			w.failf("the usage of %s is listed with the key %q", k.name(), a.Key)
		}
		if len(a.Periods) > 1 {
			w.count("key with several periods")
		}
		for _, period := range a.Periods {
			sums[a.Tag] += period.Used
		}
	}
	wasReset := slices.ContainsFunc(w.resets, func(o *operation) bool { return o.key == k })
	days := sums[k.charges[0].Tag]
	hours := sums[k.charges[1].Tag]
	if !wasReset && hours != days {
		w.failf("%s has used %d by its hours, and %d by its days", k.name(), hours, days)
	}
}
