package envoy_test

import (
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/server/envoy"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

func TestFilesDomainsAreUniqueUnlessMerged(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		other := fileOf(`- {key: c, rate_limit: {unit: minute, requests_per_unit: 9}}`)
		if err := s.reload(rules.Options{}, fileOf(twoLimits), other); err == nil || !strings.Contains(err.Error(), "duplicate domain") {
			t.Errorf("got %v, want a duplicate domain", err)
		}
		s.expect("OK: OK 1/2, OK", desc("a=1"), desc("c=1"))
		if err := s.reload(rules.Options{MergeDomains: true}, fileOf(twoLimits), other); err != nil {
			t.Fatal(err)
		}
		s.expect("OK: OK 0/2, OK 8/9", desc("a=1"), desc("c=1"))
	})
}

func TestFilesDescriptorsNestToAnyDepth(t *testing.T) {
	nested := "- " + strings.Repeat("{key: k, descriptors: [", 29) + "{key: k, rate_limit: {unit: day, requests_per_unit: 3}}" + strings.Repeat("]}", 29)
	run(t, envoy.Settings{}, nested, func(_ *testing.T, s *service) {
		s.expect("OK: OK 2/3", desc(strings.Repeat("k=v,", 29)+"k=v"))
	})
}

func TestFilesKeyWithoutValueCountsEachValue(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.expect("OK: OK 1/2, OK 1/2, OK 1/2", desc("a=1"), desc("a=2"), desc("a="))
		s.expect("OK: OK 0/2", desc("a=1"))
	})
}

func TestFilesNoRateLimitMeansNoLimit(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits+`- {key: a, value: friend}`, func(_ *testing.T, s *service) {
		s.expect("OK: OK", costing("a=friend", 100))
	})
}

func TestFilesShadowModeCountsAndAnswersOK(t *testing.T) {
	run(t, envoy.Settings{}, `- {key: a, shadow_mode: true, rate_limit: {unit: minute, requests_per_unit: 2}}`, func(_ *testing.T, s *service) {
		s.expect("OK: OK 1/2", desc("a=1"))
		s.expect("OK: OK 0/2", costing("a=1", 2))
		s.load(twoLimits)
		s.expect("OVER: OVER 0/2", costing("a=1", 0))
	})
}

func TestFilesShareThresholdSharesACounterAlsoInChildren(t *testing.T) {
	run(t, envoy.Settings{}, `
- key: file
  value: img/*
  share_threshold: true
  rate_limit: {unit: minute, requests_per_unit: 5}
  descriptors: [{key: user, rate_limit: {unit: minute, requests_per_unit: 3}}]
`, func(_ *testing.T, s *service) {
		s.expect("OK: OK 4/5, OK 3/5", desc("file=img/a"), desc("file=img/b"))
		s.expect("OK: OK 2/3, OK 1/3, OK 2/3", desc("file=img/a,user=1"), desc("file=img/b,user=1"), desc("file=img/b,user=2"))
	})
}

func TestFilesUnitsInAnyCase(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		for _, unit := range []string{"second", "Minute", "HOUR", "dAy", "week", "month", "year"} {
			s.load("- {key: a, rate_limit: {requests_per_unit: 4294967295, unit: " + unit + "}}")
			got := s.expect("OK: OK 4294967294/4294967295", desc("a=1")).GetStatuses()[0].GetCurrentLimit().GetUnit()
			if got.String() != strings.ToUpper(unit) {
				t.Errorf("%s became %v", unit, got)
			}
		}
	})
}

func TestFilesZeroOrMissingAmountDeniesEveryHit(t *testing.T) {
	run(t, envoy.Settings{}, `
- {key: zero, rate_limit: {unit: minute, requests_per_unit: 0}}
- {key: missing, rate_limit: {unit: minute}}
`, func(_ *testing.T, s *service) {
		s.expect("OK: OK 0/0", costing("zero=1", 0))
		s.expect("OVER: OVER 0/0, OVER 0/0", desc("zero=1"), desc("missing=1"))
	})
}

func TestFilesModesAreNotInherited(t *testing.T) {
	run(t, envoy.Settings{}, `
- {key: shadow, shadow_mode: true, descriptors: [{key: a, rate_limit: {unit: minute}}]}
- {key: quota, quota_mode: true, descriptors: [{key: a, rate_limit: {unit: minute}}]}
- {key: q, quota_mode: true, rate_limit: {unit: minute, requests_per_unit: 5}}
`, func(_ *testing.T, s *service) {
		s.expect("OVER: OVER 0/0", desc("shadow=1,a=1"))
		s.expect("OVER: OVER 0/0, OK 4/5", desc("quota=1,a=1"), desc("q=1"))
	})
}

func TestFilesOneRefusedFileKeepsTheOldRules(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		const head = "domain: other\ndescriptors:\n"
		for name, file := range map[string]string{
			"unknown field":             head + `- {key: a, ratelimit: {unit: minute}}`,
			"empty domain":              `descriptors: [{key: a}]`,
			"empty key":                 head + `- {value: a}`,
			"duplicate siblings":        head + "- {key: a, value: b}\n- {key: a, value: b}",
			"bad unit":                  head + `- {key: a, rate_limit: {unit: fortnight}}`,
			"unit with unlimited":       head + `- {key: a, rate_limit: {unit: day, unlimited: true}}`,
			"share_threshold without *": head + `- {key: a, value: b, share_threshold: true}`,
			"replacing an empty name":   head + `- {key: a, rate_limit: {unit: day, name: n, replaces: [{name: ""}]}}`,
			"replacing itself":          head + `- {key: a, rate_limit: {unit: day, name: n, replaces: [{name: n}]}}`,
			"float":                     head + `- {key: a, value: 1.5}`,
			"scalar list":               head + `- a`,
			"non-string field name":     head + `- {key: a, 7: b}`,
		} {
			if s.reload(rules.Options{}, fileOf(`- {key: a, rate_limit: {unit: minute}}`), file) == nil {
				t.Errorf("%s: loaded", name)
			}
			s.expect("OK: OK 2/2", costing("a=1", 0))
		}
	})
}

func TestFilesMisplacedFieldIsIgnored(t *testing.T) {
	run(t, envoy.Settings{}, `- {key: a, rate_limit: {unit: minute, shadow_mode: true}}`, func(_ *testing.T, s *service) {
		s.expect("OVER: OVER 0/0", desc("a=1"))
	})
}

func TestFilesNumbersAndBooleansAreText(t *testing.T) {
	run(t, envoy.Settings{}, `
- {key: a, value: 123, rate_limit: {unit: second, requests_per_unit: 3}}
- {key: a, value: true, rate_limit: {unit: second, requests_per_unit: 4}}
`, func(_ *testing.T, s *service) {
		s.expectReset("OK: OK 2/3", time.Second, desc("a=123"))
		s.expect("OK: OK 3/4", desc("a=true"))
	})
}
