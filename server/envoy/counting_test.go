package envoy_test

import (
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/testnode"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/server/envoy"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

// bothWays runs a test with plain counters and with all-or-nothing charging.
func bothWays(t *testing.T, test func(t *testing.T, allOrNothing bool)) {
	t.Helper()
	t.Parallel()
	t.Run("default", func(t *testing.T) { test(t, false) })
	t.Run("all or nothing", func(t *testing.T) { test(t, true) })
}

// runAt is run on a node whose wall clock starts at start.
func runAt(t *testing.T, start time.Time, settings envoy.Settings, descriptors string, test func(s *service)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		offset := time.Until(start)
		node := testnode.Start(t, murmurate.Options{WallClock: func() time.Time { return time.Now().Add(offset) }})
		s := serve(t, node, envoy.Options{Settings: settings})
		s.load(descriptors)
		test(s)
	})
}

func TestCountingFixedWindowsFromTheEpoch(t *testing.T) {
	bothWays(t, func(t *testing.T, allOrNothing bool) {
		for unit, end := range map[string]time.Time{
			"second":               time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC),
			"minute":               time.Date(2026, 3, 4, 5, 6, 0, 0, time.UTC),
			"hour":                 time.Date(2026, 3, 4, 5, 0, 0, 0, time.UTC),
			"day":                  time.Date(2026, 3, 4, 0, 0, 0, 0, time.UTC),
			"week # from Thursday": time.Date(2026, 3, 5, 0, 0, 0, 0, time.UTC),
			"month # of 30 days":   time.Unix(0, 0).Add(680 * 30 * day),
			"year # of 365 days":   time.Unix(0, 0).Add(56 * 365 * day),
		} {
			file := "- key: a\n  rate_limit:\n    requests_per_unit: 1\n    unit: " + unit
			runAt(t, end.Add(-time.Second), envoy.Settings{AllOrNothing: allOrNothing}, file, func(s *service) {
				s.expectReset("OK: OK 0/1", time.Second, desc("a=1"))
				time.Sleep(999 * time.Millisecond)
				s.expectReset("OVER: OVER 0/1", time.Second, desc("a=1"))
				time.Sleep(time.Millisecond)
				s.expect("OK: OK 0/1", desc("a=1"))
			})
		}
	})
}

func TestCountingCalendarMonths(t *testing.T) {
	bothWays(t, func(t *testing.T, allOrNothing bool) {
		settings := envoy.Settings{CalendarMonths: true, AllOrNothing: allOrNothing}
		start := time.Date(2028, 1, 31, 23, 59, 0, 0, time.UTC)
		runAt(t, start, settings, `- {key: a, rate_limit: {unit: month, requests_per_unit: 2}}`, func(s *service) {
			s.expectReset("OK: OK 0/2", time.Minute, costing("a=1", 2))
			time.Sleep(time.Minute)
			s.expectReset("OK: OK 2/2", 29*day, costing("a=1", 0))
			s.expectReset("OK: OK 1/2", 29*day, desc("a=1"))
		})
	})
}

// Upstream joins these with underscores, and counts them together.
func TestCountingNamesDoNotCollide(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		nested := `- {key: a, rate_limit: &l {unit: day, requests_per_unit: 3}, descriptors: [{key: b, rate_limit: *l}]}`
		if err := s.reload(rules.Options{}, fileOf(nested), "domain: e\ndescriptors:\n"+nested); err != nil {
			t.Fatal(err)
		}
		s.expect("OK: OK 2/3, OK 2/3", desc("a=1_b_2"), desc("a=1,b=2"))
		s.expectOf("OK: OK 2/3", &rls.RateLimitRequest{Domain: "e", Descriptors: []*descriptor{desc("a=1,b=2")}})
	})
}

func TestCountingChangingTheAmountKeepsTheCount(t *testing.T) {
	bothWays(t, func(t *testing.T, allOrNothing bool) {
		run(t, envoy.Settings{AllOrNothing: allOrNothing}, twoLimits, func(_ *testing.T, s *service) {
			s.expect("OK: OK 0/2", costing("a=1", 2))
			s.load(`- {key: a, rate_limit: {unit: minute, requests_per_unit: 10}}`)
			s.expect("OK: OK 7/10", desc("a=1"))
		})
	})
}

func TestCountingCostIsTheDescriptorsElseTheRequests(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		r := request(desc("b=1"), costing("b=2", 2), costing("b=3", 0))
		s.expectOf("OK: OK 4/5, OK 3/5, OK 5/5", r)
		r.HitsAddend = 3
		s.expectOf("OK: OK 1/5, OK 1/5, OK 5/5", r)
	})
}

func TestCountingHugeCostsDoNotWrap(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		for i, cost := range []uint64{1 << 32, 1 << 63, math.MaxUint64} {
			key := fmt.Sprint("a=", i)
			for range 3 {
				s.expect("OVER: OVER 0/2", costing(key, cost))
			}
			s.expect("OVER: OVER 0/2", desc(key))
		}
	})
}

func TestCountingDeniedRequestChargesAllDescriptorsBeyondTheLimit(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OK: OK 0/2, OK 4/5", costing("a=1", 2), desc("b=1"))
		s.expect("OVER: OVER 0/2, OK 3/5", costing("a=1", 7), desc("b=1"))
		s.expect("OK: OK 90/100", overriding("a=1", 100, perMinute))
	})
}

func TestCountingRepeatedDescriptorIsChargedTwice(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OVER: OK 1/2, OK 0/2, OVER 0/2", desc("a=1"), desc("a=1"), desc("a=1"))
	})
}

func TestCountingCostZeroAtTheLimitIsOK(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OK: OK 0/2", costing("a=1", 2))
		s.expect("OK: OK 0/2", costing("a=1", 0))
	})
}

func TestCountingCostZeroCreatesNoCounterAndKnowsTheReset(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node := testnode.Start(t, murmurate.Options{})
		s := serve(t, node, envoy.Options{})
		s.load(twoLimits)
		time.Sleep(22500 * time.Millisecond)
		s.expectReset("OK: OK 2/2", 38*time.Second, costing("a=1", 0))
		if n := node.Keys(); n != 0 {
			t.Errorf("%d counters after cost 0", n)
		}
		s.expectReset("OK: OK 1/2", 38*time.Second, desc("a=1"))
		if n := node.Keys(); n != 1 {
			t.Errorf("%d counters after cost 1", n)
		}
	})
}

func TestCountingTokenBudgetAsksWithZeroAndChargesAfterwards(t *testing.T) {
	run(t, envoy.Settings{}, `- {key: u, rate_limit: {unit: hour, requests_per_unit: 1000}}`, func(_ *testing.T, s *service) {
		s.expect("OK: OK 1000/1000", costing("u=1", 0))
		s.expect("OK: OK 100/1000", costing("u=1", 900))
		s.expect("OK: OK 100/1000", costing("u=1", 0))
		s.expect("OVER: OVER 0/1000", costing("u=1", 900))
		s.expect("OVER: OVER 0/1000", costing("u=1", 0))
	})
}

func TestCountingRefundIsAlwaysOKAndStopsAtZero(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OVER: OVER 0/5", costing("b=1", 9))
		s.expect("OK: OK 0/5", refunding("b=1", 1))
		s.expect("OK: OK 2/5", refunding("b=1", 5))
		s.expectReset("OK: OK 5/5", time.Minute, refunding("b=1", math.MaxUint64))
		s.expectReset("OK: OK 5/5", time.Minute, refunding("b=2", 3))
		s.expect("OK: OK 4/5, OK 4/5", desc("b=1"), desc("b=2"))
	})
}

func TestUnitMultiplierInRules(t *testing.T) {
	const rules = `
- {key: a, rate_limit: {unit: minute, unit_multiplier: 5, requests_per_unit: 2}}
- {key: bucket, rate_limit: {unit: second, unit_multiplier: 30, requests_per_unit: 2, algorithm: token_bucket}}
- {key: window, rate_limit: {unit: second, unit_multiplier: 30, requests_per_unit: 1, algorithm: fixed_window}}
- {key: quarter, rate_limit: {unit: month, unit_multiplier: 3, requests_per_unit: 1}}
`
	run(t, envoy.Settings{CalendarMonths: true}, rules, func(t *testing.T, s *service) {
		limit := s.expect("OK: OK 1/2", desc("a=1")).GetStatuses()[0].GetCurrentLimit()
		if limit.GetUnit().String() != "MINUTE" || limit.GetUnitMultiplier().GetValue() != 5 {
			t.Errorf("the limit is %v", limit)
		}
		time.Sleep(4 * time.Minute)
		s.expectReset("OK: OK 0/2", time.Minute, desc("a=1"))
		s.expect("OVER: OVER 0/2", desc("a=1"))
		time.Sleep(time.Minute)
		s.expectReset("OK: OK 1/2", 5*time.Minute, desc("a=1"))

		s.expect("OK: OK 0/2", costing("bucket=1", 2))
		s.expectReset("OVER: OVER 0/2", 15*time.Second, desc("bucket=1"))
		s.expectReset("OK: OK 0/1", 30*time.Second, desc("window=1"))
		// 1 January 2000 is 67 days into a period of 90.
		s.expectReset("OK: OK 0/1", 23*day-5*time.Minute, desc("quarter=1"))
	})
}
