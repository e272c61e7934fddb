package transport

import (
	"errors"

	"github.com/murmurate/murmurate/limiter"
)

// ErrOldPeer means that the peer's protocol version cannot express the call. Nothing was sent.
//
// Deprecated: No call fails with it, because such a peer is refused when it connects.
var ErrOldPeer = errors.New("transport: the peer runs a version that does not support this call; finish the upgrade of all nodes")

// IgnoresStamps reports whether the peer does not get [limiter.Call.Stamp].
//
// Deprecated: It is always false, because such a peer is refused when it connects.
func (c *Client) IgnoresStamps() bool { return false }

// FeatureError is the [ErrOldPeer] of a call that uses a feature which the peer's release lacks.
//
// Deprecated: No call fails with it; see [ErrOldPeer].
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
//
// Deprecated: Every supported peer can read every limit.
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
	case l.Calendar == limiter.Quarter:
		return "quarterly periods"
	case l.SpillTo != "":
		return "limits that spill into others (spill_to)"
	default:
		return ""
	}
}
