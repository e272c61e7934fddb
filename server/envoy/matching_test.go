package envoy_test

import (
	"testing"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/murmurate/murmurate/server/envoy"
)

const perMinute = typev3.RateLimitUnit_MINUTE

func TestMatchingUnknownDomainIsOKEvenWithAnOverride(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.expectOf("OK: OK, OK", &rls.RateLimitRequest{
			Domain: "D", Descriptors: []*descriptor{costing("a=1", 9), overriding("a=1", 0, perMinute)},
		})
	})
}

func TestMatchingOverrideWinsAndNeedsNoRule(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits+`- {key: free, rate_limit: {unlimited: true}}`, func(_ *testing.T, s *service) {
		s.expect("OK: OK 6/7, OK 7/8, OK 8/9", overriding("a=1", 7, perMinute), overriding("x=1", 8, perMinute), overriding("free=1", 9, perMinute))
	})
}

func TestMatchingOverrideHasNoNameReplacesOrModes(t *testing.T) {
	run(t, envoy.Settings{}, `
- {key: a, shadow_mode: true, quota_mode: true, rate_limit: {name: a, replaces: [{name: b}], unit: minute, requests_per_unit: 2}}
- {key: b, quota_mode: true, rate_limit: {name: b, unit: minute, requests_per_unit: 5}}
- {key: c, rate_limit: {replaces: [{name: a}], unit: minute, requests_per_unit: 5}}
`, func(t *testing.T, s *service) {
		response := s.expect("OVER: OVER 0/0, OK 4/5, OK 4/5", overriding("a=1", 0, perMinute), desc("b=1"), desc("c=1"))
		if name := response.GetStatuses()[0].GetCurrentLimit().GetName(); name != "" {
			t.Errorf("the override is named %q", name)
		}
	})
}

func TestMatchingOverrideSharesTheOrdinaryCounter(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OK: OK 1/2", desc("a=1"))
		s.expect("OK: OK 8/10", overriding("a=1", 10, perMinute))
		s.expect("OVER: OVER 0/2", desc("a=1"))
		s.expect("OK: OK 9/10", overriding("a=1", 10, typev3.RateLimitUnit_HOUR))
	})
}

func TestMatchingOverrideWithUnknownUnitIsRefusedUncharged(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		for _, unit := range []typev3.RateLimitUnit{typev3.RateLimitUnit_UNKNOWN, 8, -1} {
			s.expectError(codes.InvalidArgument, "descriptors[1].limit: unknown unit", request(desc("a=1"), overriding("b=1", 1, unit)))
		}
		s.expect("OK: OK 1/2", desc("a=1"))
	})
}

func TestMatchingOverrideWithUnitMultiplier(t *testing.T) {
	times := func(n uint32, unit typev3.RateLimitUnit) *descriptor {
		d := overriding("a=1", 3, unit)
		d.Limit.UnitMultiplier = wrapperspb.UInt32(n)
		return d
	}
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		limit := s.expect("OK: OK 2/3", times(10, perMinute)).GetStatuses()[0].GetCurrentLimit()
		if limit.GetUnitMultiplier().GetValue() != 10 || limit.GetUnit() != rls.RateLimitResponse_RateLimit_MINUTE {
			t.Errorf("current_limit is %v", limit)
		}
		time.Sleep(9 * time.Minute)
		s.expectReset("OK: OK 1/3", time.Minute, times(10, perMinute))
		s.expect("OK: OK 1/2, OK 1/3", desc("a=1"), times(60, typev3.RateLimitUnit_SECOND))
		s.expectError(codes.InvalidArgument, "unit_multiplier is 0", request(times(0, perMinute)))
		s.expect("OK: OK 2/3", times(366, typev3.RateLimitUnit_DAY))
		s.expectError(codes.InvalidArgument, "366 days", request(times(367, typev3.RateLimitUnit_DAY)))
		s.expectError(codes.InvalidArgument, "366 days", request(times(1<<32-1, typev3.RateLimitUnit_YEAR)))
	})
}

func TestMatchingExactThenFirstWildcardThenBareKey(t *testing.T) {
	run(t, envoy.Settings{}, `
- {key: k, rate_limit: {unit: day, requests_per_unit: 10}}
- {key: k, value: "a*", rate_limit: {unit: day, requests_per_unit: 20}}
- {key: k, value: "ab*", rate_limit: {unit: day, requests_per_unit: 30}}
- {key: k, value: abc, rate_limit: {unit: day, requests_per_unit: 40}}
`, func(_ *testing.T, s *service) {
		s.expect("OK: OK 39/40, OK 19/20, OK 9/10", desc("k=abc"), desc("k=abd"), desc("k=b"))
	})
}

func TestMatchingIsCaseSensitive(t *testing.T) {
	run(t, envoy.Settings{}, `- {key: k, value: v, rate_limit: {unit: day}}`, func(_ *testing.T, s *service) {
		s.expect("OVER: OK, OK, OVER 0/0", desc("K=v"), desc("k=V"), desc("k=v"))
	})
}

func TestMatchingDoesNotBacktrack(t *testing.T) {
	run(t, envoy.Settings{}, `
- {key: k, value: v, descriptors: [{key: other}]}
- {key: k, descriptors: [{key: sub, rate_limit: {unit: day, requests_per_unit: 3}}]}
`, func(_ *testing.T, s *service) {
		s.expect("OK: OK, OK 2/3", desc("k=v,sub=1"), desc("k=w,sub=1"))
	})
}

func TestMatchingOnlyTheLastEntrysNodeCounts(t *testing.T) {
	run(t, envoy.Settings{}, `
- key: k
  rate_limit: {unit: day, requests_per_unit: 1}
  descriptors: [{key: sub, rate_limit: {unit: day, requests_per_unit: 3}}, {key: open}]
`, func(_ *testing.T, s *service) {
		s.expect("OK: OK 2/3, OK, OK, OK", desc("k=1,sub=1"), desc("k=1,open=1"), desc("k=1,sub=1,surplus=1"), &descriptor{})
		s.expect("OK: OK 0/1", desc("k=1"))
	})
}

func TestMatchingWildcardsAnywhereWithACounterPerValue(t *testing.T) {
	run(t, envoy.Settings{}, `- {key: k, value: "*a*b*", rate_limit: {unit: day, requests_per_unit: 3}}`, func(_ *testing.T, s *service) {
		s.expect("OK: OK 2/3, OK 2/3, OK, OK 1/3", desc("k=ab"), desc("k=1a2b3"), desc("k=ba"), desc("k=ab"))
	})
}

const replacing = `
- {key: base, rate_limit: {name: base, unit: day, requests_per_unit: 5}}
- {key: plain, rate_limit: {name: plain, replaces: [{name: base}], unit: day, requests_per_unit: 9}}
- {key: shadow, shadow_mode: true, rate_limit: {replaces: [{name: base}], unit: day}}
- {key: free, rate_limit: {replaces: [{name: base}], unlimited: true}}
- {key: top, rate_limit: {replaces: [{name: plain}], unit: day, requests_per_unit: 7}}
`

func TestMatchingReplacesDropsRulesUncharged(t *testing.T) {
	run(t, envoy.Settings{}, replacing, func(_ *testing.T, s *service) {
		s.expect("OK: OK, OK 8/9, OK", desc("base=1"), desc("plain=1"), desc("base=2"))
		s.expect("OK: OK 4/5", desc("base=1"))
	})
}

func TestMatchingShadowUnlimitedAndReplacedRulesStillReplace(t *testing.T) {
	run(t, envoy.Settings{}, replacing, func(_ *testing.T, s *service) {
		s.expect("OK: OK, OK 0/0", desc("base=1"), desc("shadow=1"))
		s.expect("OK: OK, OK 4294967295", desc("base=1"), desc("free=1"))
		s.expect("OK: OK 6/7, OK, OK", desc("top=1"), desc("plain=1"), desc("base=1"))
	})
}
