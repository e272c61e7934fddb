package envoy_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/server/envoy"
)

const unequalWindows = `
- {key: minute, rate_limit: {unit: minute, requests_per_unit: 2}}
- {key: hour, rate_limit: {unit: hour, requests_per_unit: 2}}
- {key: trial, shadow_mode: true, rate_limit: {unit: day, requests_per_unit: 2}}
- {key: small, quota_mode: true, rate_limit: {unit: hour, requests_per_unit: 2}}
- {key: large, quota_mode: true, rate_limit: {unit: day, requests_per_unit: 2}}
- {key: bucket, rate_limit: {unit: minute, requests_per_unit: 6, algorithm: token_bucket}}
`

func TestRetryAfterIsWhenTheRequestCanPass(t *testing.T) {
	run(t, envoy.Settings{RetryAfter: true}, unequalWindows, func(_ *testing.T, s *service) {
		time.Sleep(10 * time.Second)
		s.expectHeaders("", costing("minute=1", 2), costing("trial=1", 3))
		s.expectHeaders("Retry-After=50", desc("minute=1"), desc("hour=1"), desc("trial=1"), desc("unmatched=1"))
		s.expectHeaders("Retry-After=3590", desc("minute=1"), desc("hour=1")) // this takes the hour's last unit
		s.expectHeaders("Retry-After=3590", desc("hour=1"), desc("minute=1"))
		s.expectHeaders("Retry-After=50", desc("minute=1"), refunding("hour=1", 1))

		s.expectHeaders("", costing("large=1", 3), desc("small=1"))
		s.expectHeaders("Retry-After=50", desc("minute=1"), desc("large=1"), desc("small=2"))
		s.expectHeaders("Retry-After=3590", desc("large=1"), costing("small=1", 2))

		s.expectHeaders("", costing("bucket=1", 6))
		s.expectHeaders("Retry-After=10", desc("bucket=1"))
		time.Sleep(10 * time.Second)
		s.expectHeaders("", desc("bucket=1"))
	})
}

func TestRetryAfterWithOtherSettings(t *testing.T) {
	run(t, envoy.Settings{}, unequalWindows, func(_ *testing.T, s *service) {
		s.expectHeaders("", costing("minute=1", 3))
		s.server.SetSettings(envoy.Settings{RetryAfter: true, ShadowMode: true})
		s.expectHeaders("", desc("minute=1"))
		s.server.SetSettings(envoy.Settings{RetryAfter: true, ResponseHeaders: true})
		s.expectHeaders("RateLimit-Limit=2 RateLimit-Remaining=0 RateLimit-Reset=60 Retry-After=60", desc("minute=1"))
		s.server.SetSettings(envoy.Settings{RetryAfter: true, AllOrNothing: true})
		s.expectHeaders("", costing("minute=1", 2), desc("hour=1"))
		s.expectHeaders("Retry-After=60", desc("minute=1"), desc("hour=1")) // the hour is not charged
	})
}
