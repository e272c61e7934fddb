package middleware

import (
	"cmp"
	"maps"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/tokenusage"
)

// actualCosts is one report of a handler, or all its reports together.
type actualCosts struct {
	plain bool // cost applies to all limits, and costs, usage and calls are empty
	cost  int64
	costs policy.Costs
	usage tokenusage.Merged
	model string
	calls []policy.ModelCall

	partial bool // more counts are to come
	marks   bool // some report was marked partial, so one without the mark is complete
}

// named reports whether a has named costs, or a usage object that stands for them.
func (a *actualCosts) named() bool { return len(a.costs) > 0 || a.hasUsage() }

func (a *actualCosts) hasUsage() bool { return len(a.usage) > 0 || len(a.calls) > 0 }

// fromProvider reports whether a has fields that only a policy.Settlement can hold.
func (a *actualCosts) fromProvider() bool { return a.hasUsage() || a.model != "" || a.marks }

// merge adds a later report to a. It does not retain that report's maps.
func (a *actualCosts) merge(later *actualCosts) {
	a.model = cmp.Or(later.model, a.model)
	if later.plain {
		*a = actualCosts{plain: true, cost: later.cost, model: a.model}
		return
	}

	// Only counts can complete a stream, and the empty events that follow its usage do not reopen it.
	hasCounts := len(later.costs) > 0 || len(later.usage) > 0
	awaitsUsage := later.partial && (len(a.usage) == 0 || len(later.calls) > 0)
	if hasCounts || awaitsUsage {
		a.partial = later.partial
	}
	a.marks = a.marks || later.marks
	if !later.named() {
		return
	}

	a.plain = false
	if a.costs == nil {
		a.costs = make(policy.Costs)
	}
	maps.Copy(a.costs, later.costs)
	a.usage = a.usage.With(later.usage)
	a.calls = append(a.calls, later.calls...)
}

// settlement returns a as a node takes it. aborted says that the handler did not return.
func (a *actualCosts) settlement(aborted bool) policy.Settlement {
	// A provider sends its counts last, so a handler that aborts has probably missed them. The costs
	// that it has counted itself are right at any time.
	cutShort := aborted && a.hasUsage() && !a.marks
	return policy.Settlement{Usage: a.usage.JSON(), Model: a.model, Costs: a.costs, Calls: a.calls, Partial: a.partial || cutShort}
}
