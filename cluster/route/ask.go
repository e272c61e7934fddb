package route

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

// Ask is one of several calls that are decided together.
type Ask struct {
	// Call is a Take, Peek, Reset, Acquire, Renew, Release, Settle or Pause. While DoAll runs, it
	// changes the call's Op, Hold and Lapse to describe the current step.
	Call *limiter.Call
	// Results receives the answer, one element for each charge.
	Results []limiter.Result
	// Shadow excludes the call from the decision. It is charged separately if the others are
	// admitted, and only peeked at if they are denied.
	Shadow bool
	// Err is the error from [Router.Do] if the owner did not decide. Results then come from
	// DoAll's instead function.
	Err error
	// Taken is set if a Take or an Acquire was charged or may have been.
	Taken bool
}

// Admitted reports whether every limit of the call admits it.
func (a *Ask) Admitted() bool {
	return !slices.ContainsFunc(a.Results, cluster.Denied)
}

func denied(a *Ask) bool { return !a.Admitted() }

// contended reports whether only the open holds of others denied the call.
func (a *Ask) contended() bool {
	exhausted := func(r limiter.Result) bool { return !r.Allowed && !r.Contended }
	return a.Err == nil && !a.Admitted() && !slices.ContainsFunc(a.Results, exhausted)
}

// CompareCalls gives the order in which DoAll decides calls: by the smallest capacity among their
// limits and then by subject. Durable calls come last, so that if a disk fails, the other calls are
// still holds that can be canceled. All nodes use the same order, so competing requests conflict at
// their first call.
func CompareCalls(a, b *limiter.Call) int {
	if durable := cluster.Durable(a); durable != cluster.Durable(b) {
		if durable {
			return 1
		}
		return -1
	}
	return cmp.Or(
		cmp.Compare(minCapacity(a), minCapacity(b)),
		cmp.Compare(a.Subject.Hi, b.Subject.Hi),
		cmp.Compare(a.Subject.Lo, b.Subject.Lo))
}

func compareAsks(a, b *Ask) int { return CompareCalls(a.Call, b.Call) }

// untilCooldown returns the first ask and those that follow it, up to the next with a cooldown.
// That one must wait for the others, because only a request's first denial may start a cooldown.
func untilCooldown(asks []*Ask) []*Ask {
	n := 1
	for n < len(asks) && !asks[n].Call.HasCooldowns() {
		n++
	}
	return asks[:n]
}

// minCapacity returns the smallest capacity among call's limits.
func minCapacity(call *limiter.Call) int64 {
	least := call.Charges[0].Limit.Capacity()
	for i := range call.Charges {
		least = min(least, call.Charges[i].Limit.Capacity())
	}
	return least
}

// splitByDecider separates the asks that their owners decided from those that the failure mode
// decided.
func splitByDecider(asks []*Ask) (owners, modes []*Ask) {
	for _, a := range asks {
		if a.Err == nil {
			owners = append(owners, a)
		} else {
			modes = append(modes, a)
		}
	}
	return owners, modes
}

// delays returns a copy of the Delay of every result of every ask.
func delays(asks []*Ask) [][]time.Duration {
	all := make([][]time.Duration, len(asks))
	for i, a := range asks {
		for j := range a.Results {
			all[i] = append(all[i], a.Results[j].Delay)
		}
	}
	return all
}
