package envoy

import (
	"math"
	"strconv"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
)

// retryAfter returns the Retry-After header of a denied request. A retry needs room in every
// ordinary descriptor, and in one of the quotas if there are any.
func (c *call) retryAfter() *core.HeaderValue {
	ordinary := int64(0)
	quota := int64(math.MaxInt64)
	for i := range c.descriptors {
		if d := &c.descriptors[i]; c.isQuota(d) {
			quota = min(quota, d.wait())
		} else {
			ordinary = max(ordinary, d.wait())
		}
	}
	if quota == math.MaxInt64 {
		quota = 0
	}
	return &core.HeaderValue{Key: "Retry-After", Value: strconv.FormatInt(max(ordinary, quota), 10)}
}

// wait returns the seconds for which d would deny the same request. A plain counter is charged
// for a denied request too, so this request may have used up one that allowed it.
func (d *descriptor) wait() int64 {
	usedUp := d.treatment == byCounter && !d.refund && int64(d.remaining) < d.cost
	if d.rule.Shadow || (!d.over && !usedUp) {
		return 0
	}
	return d.reset
}
