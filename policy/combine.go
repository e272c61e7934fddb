package policy

// Combine merges the decisions of several policies on one request.
//
// The result is based on the decision closest to denying (see [Closer]), and takes its
// Policy, Cost, Shadow, OnUnreachable and DenyStatus. A shadow policy is chosen only if
// all are in shadow mode. Limits holds the limits of all decisions, in order. An
// admission has the longest Delay and the weakest Source of all. Receipt is empty,
// because each decision has its own.
func Combine(first Decision, others ...Decision) Decision {
	d, delay, source := first, first.Delay, first.Source
	limits := first.Limits[:len(first.Limits):len(first.Limits)] // appending copies
	for i := range others {
		other := &others[i]
		if d.Shadow && !other.Shadow || d.Shadow == other.Shadow && closerOrHarder(&other.Result, &d.Result, other.allSoft(), d.allSoft()) {
			d = *other
		}
		delay, source = max(delay, other.Delay), max(source, other.Source)
		limits = append(limits, other.Limits...)
	}
	d.Limits, d.Receipt = limits, ""
	if d.Allowed {
		d.Delay, d.Source = delay, source
	}
	return d
}
