package envoy_test

import (
	"math"
	"testing"
	"time"

	"github.com/murmurate/murmurate/server/envoy"
)

var allOrNothing = envoy.Settings{AllOrNothing: true}

const bucket = `- {key: t, rate_limit: {algorithm: token_bucket, unit: minute, requests_per_unit: 6, burst: 3}}
`

func TestAlgorithmTokenBucket(t *testing.T) {
	run(t, envoy.Settings{}, bucket, func(_ *testing.T, s *service) {
		s.expectReset("OK: OK 0/6", 30*time.Second, costing("t=1", 3))
		s.expectReset("OVER: OVER 0/6", 10*time.Second, desc("t=1"))
		time.Sleep(10 * time.Second)
		s.expect("OK: OK 0/6", desc("t=1"))
		s.expectReset("OVER: OVER 0/6", time.Minute, costing("t=2", math.MaxUint64))
		s.expect("OK: OK 2/6", desc("t=2"))
	})
}

func TestAlgorithmSlidingWindowsSpanTheEdge(t *testing.T) {
	run(t, envoy.Settings{}, `
- {key: log, rate_limit: {algorithm: sliding_log, unit: minute, requests_per_unit: 2}}
- {key: window, rate_limit: {algorithm: sliding_window, unit: minute, requests_per_unit: 2}}
- {key: fixed, rate_limit: {algorithm: fixed_window, unit: minute, requests_per_unit: 2}}
`, func(_ *testing.T, s *service) {
		time.Sleep(59 * time.Second)
		all := []*descriptor{costing("log=1", 2), costing("window=1", 2), costing("fixed=1", 2)}
		s.expect("OK: OK 0/2, OK 0/2, OK 0/2", all...)
		time.Sleep(2 * time.Second)
		s.expect("OVER: OVER 0/2, OVER 0/2, OK 0/2", all...)
	})
}

func TestAlgorithmRulesAreChargedIndependently(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits+bucket, func(_ *testing.T, s *service) {
		s.expect("OVER: OVER 0/6, OK 2/6, OK 1/2", costing("t=1", 4), desc("t=2"), desc("a=1"))
		s.expect("OVER: OK 2/6, OK 1/6, OVER 0/2", desc("t=1"), desc("t=2"), costing("a=1", 2))
	})
}

func TestAllOrNothingDenialChargesNothing(t *testing.T) {
	run(t, allOrNothing, twoLimits+bucket, func(_ *testing.T, s *service) {
		s.expect("OK: OK 1/2, OK 4/5, OK 2/6", desc("a=1"), desc("b=1"), desc("t=1"))
		s.expect("OVER: OVER 0/2, OK 4/5, OK 2/6", costing("a=1", 2), desc("b=1"), desc("t=1"))
		s.expect("OVER: OK 1/2, OVER 0/5, OK 2/6", desc("a=1"), costing("b=1", 5), desc("t=1"))
		s.expect("OK: OK 0/2, OK 3/5, OK 1/6", desc("a=1"), desc("b=1"), desc("t=1"))
	})
}

func TestAllOrNothingCostZeroAsksForOneUnit(t *testing.T) {
	run(t, allOrNothing, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OK: OK 2/2, OK 4/5", costing("a=1", 0), desc("b=1"))
		s.expect("OK: OK 0/2", costing("a=1", 2))
		s.expect("OVER: OVER 0/2, OK 4/5", costing("a=1", 0), desc("b=1"))
	})
}

func TestAllOrNothingRefundChangesNothing(t *testing.T) {
	run(t, allOrNothing, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OK: OK 0/2", costing("a=1", 2))
		s.expect("OK: OK 0/2, OK 4/5, OK 5/5", refunding("a=1", 1), desc("b=1"), refunding("b=2", 1))
		s.expect("OVER: OVER 0/2", desc("a=1"))
	})
}

func TestAllOrNothingRepeatedDescriptorMustFitTwice(t *testing.T) {
	run(t, allOrNothing, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OK: OK 1/5, OK 1/5", costing("b=1", 2), costing("b=1", 2))
		s.expect("OVER: OK 1/5, OVER 0/5", desc("b=1"), desc("b=1"))
		s.expect("OK: OK 0/5", desc("b=1"))
	})
}

func TestAllOrNothingShadowRulesNeverDeny(t *testing.T) {
	run(t, allOrNothing, twoLimits+`- {key: s, shadow_mode: true, rate_limit: {unit: minute, requests_per_unit: 3}}`, func(_ *testing.T, s *service) {
		s.expect("OK: OK 1/2, OK 0/3", desc("a=1"), costing("s=1", 4))
		s.expect("OVER: OVER 0/2, OK 3/3", costing("a=1", 2), desc("s=1"))
		s.expect("OK: OK 0/2, OK 2/3", desc("a=1"), desc("s=1"))
	})
}

func TestAllOrNothingNeedsOneQuotaWithRoom(t *testing.T) {
	run(t, allOrNothing, quotas, func(_ *testing.T, s *service) {
		s.expect("OK: OK 4/5, OK 0/1", desc("b=1"), desc("q=1"))
		s.expect("OVER: OVER 0/5, OK 1/1", costing("b=1", 5), desc("q=2"))
		s.expect("OK: OK 3/5, OVER 0/1, OK 0/1", desc("b=1"), desc("q=1"), desc("q=2"))
		s.expect("OVER: OK 3/5, OVER 0/1, OVER 0/1", desc("b=1"), desc("q=1"), desc("q=2"))
		s.expect("OK: OK 2/5", desc("b=1"))
	})
}

func TestAllOrNothingHasItsOwnCounters(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OK: OK 0/2", costing("a=1", 2))
		s.server.SetSettings(allOrNothing)
		s.expect("OK: OK 1/2, OK 8/9", desc("a=1"), overriding("b=1", 9, perMinute))
		s.expect("OK: OK 7/9", overriding("a=1", 9, perMinute))
	})
}
