package envoy

import (
	"math"
	"strconv"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// isQuota reports whether d takes part in the decision as a quota. With global quota mode, so does
// a descriptor without a limit, which always passes.
func (c *call) isQuota(d *descriptor) bool {
	return d.treatment != unlimited && (d.rule.Quota || c.settings.QuotaMode)
}

// overLimit reports whether an ordinary descriptor is over its limit, or all quotas are.
func (c *call) overLimit() bool {
	var quotaOver, quotaLeft bool
	for i := range c.descriptors {
		switch d := &c.descriptors[i]; {
		case c.isQuota(d):
			quotaOver = quotaOver || d.denies()
			quotaLeft = quotaLeft || !d.denies()
		case d.denies():
			return true
		}
	}
	return quotaOver && !quotaLeft
}

// descriptorStatus has the messages of one status side by side, so that all statuses of a
// response take one allocation.
type descriptorStatus struct {
	status rls.RateLimitResponse_DescriptorStatus
	limit  rls.RateLimitResponse_RateLimit
	reset  durationpb.Duration
}

func (c *call) response(over bool) *rls.RateLimitResponse {
	response := &rls.RateLimitResponse{
		OverallCode: responseCode(over && !c.settings.ShadowMode),
		Statuses:    make([]*rls.RateLimitResponse_DescriptorStatus, len(c.descriptors)),
	}
	statuses := make([]descriptorStatus, len(c.descriptors))
	for i := range statuses {
		statuses[i].fill(&c.descriptors[i])
		response.Statuses[i] = &statuses[i].status
	}
	if c.settings.ResponseHeaders {
		response.ResponseHeadersToAdd = c.headers()
	}
	if c.settings.RetryAfter && response.GetOverallCode() == rls.RateLimitResponse_OVER_LIMIT {
		response.ResponseHeadersToAdd = append(response.ResponseHeadersToAdd, c.retryAfter())
	}
	if c.settings.DynamicMetadata {
		response.DynamicMetadata = c.metadata()
	}
	return response
}

func responseCode(over bool) rls.RateLimitResponse_Code {
	if over {
		return rls.RateLimitResponse_OVER_LIMIT
	}
	return rls.RateLimitResponse_OK
}

func (s *descriptorStatus) fill(d *descriptor) {
	s.status.Code = responseCode(d.denies())
	if d.treatment == unlimited {
		s.status.LimitRemaining = math.MaxUint32
	}
	if !d.counted() {
		return
	}
	s.limit.Name = d.rule.Name
	s.limit.RequestsPerUnit = d.amount
	s.limit.Unit = wireUnits[d.window.unit]
	if d.window.units > 1 {
		s.limit.UnitMultiplier = wrapperspb.UInt32(d.window.units)
	}
	s.reset.Seconds = d.reset
	s.status.CurrentLimit = &s.limit
	s.status.LimitRemaining = d.remaining
	s.status.DurationUntilReset = &s.reset
}

// headers describes the last ordinary descriptor that is over its limit, or else the first with
// the least left.
func (c *call) headers() []*core.HeaderValue {
	var shown *descriptor
	for i := range c.descriptors {
		d := &c.descriptors[i]
		if d.counted() && (shown == nil || d.remaining < shown.remaining || (d.denies() && !c.isQuota(d))) {
			shown = d
		}
	}
	if shown == nil {
		return nil
	}
	return []*core.HeaderValue{
		{Key: c.settings.LimitHeader, Value: strconv.FormatInt(int64(shown.amount), 10)},
		{Key: c.settings.RemainingHeader, Value: strconv.FormatInt(int64(shown.remaining), 10)},
		{Key: c.settings.ResetHeader, Value: strconv.FormatInt(shown.reset, 10)},
	}
}
