package share

import (
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// checkInvariantsLocked checks the totals, and the counts of the partition of subject.
func (l *pendingUsage) checkInvariantsLocked(subject limiter.Subject) {
	accounts := len(l.accounts)
	invariants.Check(l.size.Total() >= accounts, "pendingUsage: no account is empty")
	invariants.Check(l.numKeys.Load() == int64(accounts), "pendingUsage: numKeys is the number of accounts")

	total := l.total.Load()
	conserved := l.conserved.Load()
	invariants.Check(total >= int64(accounts+len(l.unapplied)), "pendingUsage: total includes all accounts and unapplied calls")
	invariants.Check(0 <= conserved && conserved <= total, "pendingUsage: conserved is a part of total")

	open := l.open[ring.Partition(subject.Point())]
	invariants.Check(0 <= open.conserved && open.conserved <= open.all, "pendingUsage: a partition's conserved count is a part of its count")
}

func (o *outbox) checkInvariants() {
	for _, u := range o.unanswered {
		invariants.Check(!u.Number.IsZero(), "outbox: an unanswered call has a number")
		invariants.Check(o.blocked[u.sequence], "outbox: the sequence of an unanswered call is blocked")
		invariants.Check(len(u.lifetimes) == len(u.Charges), "outbox: a call has a lifetime for each charge")
	}
}
