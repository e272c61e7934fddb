package transport

import "github.com/murmurate/murmurate/limiter"

// FeatureError is the [ErrOldPeer] of a call that uses a feature which the peer's release lacks.
type FeatureError struct {
	// Feature names what the peer lacks, such as "soft limits".
	Feature string
}

// Error names the feature and the remedy.
func (e *FeatureError) Error() string {
	return "transport: the peer runs a version without " + e.Feature + "; finish the upgrade of all nodes"
}

// Unwrap returns [ErrOldPeer].
func (e *FeatureError) Unwrap() error { return ErrOldPeer }

// LimitFeature names a feature of l that release 0.2 lacks. It returns "" if that release can
// read what [AppendLimit] writes for l.
func LimitFeature(l *limiter.Limit) string {
	switch {
	case l.Unit == limiter.Money:
		return "money limits"
	case l.Soft:
		return "soft limits"
	case l.NotifyAt[0] != 0:
		return "thresholds (notify_at)"
	case l.Calendar == limiter.Lifetime:
		return "lifetime quotas"
	case l.Calendar == limiter.Week && l.Anchor != 0:
		return "weekly anchors"
	case l.StartsAt != 0:
		return "periods that start at a time of day (starts_at)"
	default:
		return limitFeatureOfV10(l)
	}
}

// callFeature names a feature of call that needs protocol version 8 or later, or returns "".
func callFeature(call *limiter.Call) string {
	if call.Op == limiter.Pause {
		return "pauses"
	}
	for i := range call.Charges {
		c := &call.Charges[i]
		switch feature := LimitFeature(c.Limit); {
		case c.CooldownOnly:
			return "cooldowns that cover other requests (covers)"
		case c.Escalation != nil:
			return "growing cooldowns"
		case feature != "":
			return feature
		}
	}
	return ""
}

// featureOfV10 names a feature of call that needs protocol version 10, or returns "".
func featureOfV10(call *limiter.Call) string {
	if call.Op == limiter.Adjust {
		return "adjustments"
	}
	for i := range call.Charges {
		if feature := limitFeatureOfV10(call.Charges[i].Limit); feature != "" {
			return feature
		}
	}
	return ""
}

func limitFeatureOfV10(l *limiter.Limit) string {
	switch {
	case l.Calendar == limiter.Quarter:
		return "quarterly periods"
	case l.SpillTo != "":
		return "limits that spill into others (spill_to)"
	default:
		return ""
	}
}
