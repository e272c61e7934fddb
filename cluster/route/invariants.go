package route

import (
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
)

func (t *transaction) checkInvariants() {
	if len(t.unanswered) > 0 {
		invariants.Check(t.tentativeID != limiter.TentativeID{}, "transaction: only tentative charges leave asks unanswered")
	}
	for _, call := range t.stamped {
		invariants.Check(call.Stamp != nil, "transaction: a stamped call keeps its stamp")
	}
	t.joint.checkInvariants()
}

func (j *joint) checkInvariants() {
	if j.intent == (limiter.Intent{}) {
		invariants.Check(len(j.asks) == 0, "joint: there are no asks without an intent")
		return
	}

	invariants.Check(len(j.asks) >= 2, "joint: an intent covers at least two asks")
	for _, a := range j.asks {
		invariants.Check(a.Call.Stamp != nil && !a.Shadow, "joint: every ask is durable and enforced")
	}
}

func (rt *retrier) checkInvariants() {
	for i, a := range rt.late {
		invariants.Check(rt.lateAt(a.member) == i, "retrier: a member has at most one unanswered attempt")
	}
	invariants.Check((rt.doubt != nil) == (rt.doubts > 0), "retrier: doubt is set exactly if doubts is positive")
	invariants.Check(!rt.outage || rt.job.Call.Op == limiter.Execute, "retrier: only a program records an outage")
}

func (b *batch) checkInvariants() {
	for i := range b.members {
		m := &b.members[i]
		invariants.Check(len(m.questions) == len(m.jobs), "batch: each queued job has one question")
		for k, j := range m.jobs {
			invariants.Check(m.questions[k].Call == j.Call, "batch: questions are in the order of their jobs")
		}
	}
}

// checkInvariantsLocked checks only the end of open, because numbers are added nowhere else.
func (u *undecided) checkInvariantsLocked() {
	n := len(u.open)
	if n > 0 {
		invariants.Check(u.open[0] >= 1 && u.open[n-1] <= u.latest.Lo, "undecided: open holds only issued numbers")
	}
	if n > 1 {
		invariants.Check(u.open[n-2] < u.open[n-1], "undecided: open is ascending")
	}
}
