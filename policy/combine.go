package policy

import "slices"

// Combine merges the decisions of several policies on one request.
//
// The result is based on the decision closest to denying (see [Closer]), and takes its
// Policy, Cost, Shadow, OnUnreachable, Cause and DenyStatus. A shadow policy is chosen only if
// all are in shadow mode. Limits holds the limits of all decisions, in order. An
// admission has the longest Delay, and the weakest Source of all with its Cause. Receipt is
// empty, because each decision has its own.
func Combine(first Decision, others ...Decision) Decision {
	closest := &first
	delay := first.Delay
	weakest := &first
	added := 0
	for i := range others {
		other := &others[i]
		if other.closerThan(closest) {
			closest = other
		}
		delay = max(delay, other.Delay)
		if other.Source > weakest.Source {
			weakest = other
		}
		added += len(other.Limits)
	}

	d := *closest
	d.Receipt = ""
	d.Limits = slices.Grow(slices.Clip(first.Limits), added) // clipped, so that growing copies
	for i := range others {
		d.Limits = append(d.Limits, others[i].Limits...)
	}
	if d.Allowed {
		d.Delay = delay
		d.Source = weakest.Source
		d.Cause = weakest.Cause
	}
	return d
}

// closerThan reports whether d is closer to denying the request than other.
func (d *Decision) closerThan(other *Decision) bool {
	if d.Shadow != other.Shadow {
		return other.Shadow
	}
	return closerOrHarder(&d.Result, &other.Result, d.allSoft(), other.allSoft())
}
