package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestARateAloneIsALimit(t *testing.T) {
	t.Parallel()
	for limit, want := range map[string]string{
		"rate: 5/min":               "sliding_log",
		"rate: 200 per day":         "sliding_log",
		"count: 5, period: 24h":     "sliding_log",
		"rate: 5k/min, unit: bytes": "sliding_log",
		"rate: 10/s, burst: 20":     "token_bucket",
	} {
		_, set := loadPlans(t, "FILE", fmt.Sprintf("policies: [{name: p, limits: [{%s}]}]", limit))
		if got := set.Policies()[0].Limits[0].Algorithm.String(); got != want {
			t.Errorf("%s: got %s, want %s", limit, got, want)
		}
	}
}

func TestTiersAndOverridesTakeTheAlgorithmOfThePolicy(t *testing.T) {
	t.Parallel()
	file := strings.ReplaceAll(tieredFile, "algorithm: ", "")
	for _, c := range []struct{ own, other, setting, want string }{
		{"rate: 5/min", "rate: 50/min", "algorithm", "sliding_log"},
		{"algorithm: token_bucket, rate: 5/s", "rate: 50/s", "algorithm", "token_bucket"},
		{"algorithm: quota, rate: 5/day", "rate: 50/day", "durable", "true"},
		{"algorithm: concurrency, count: 5", "count: 50", "algorithm", "concurrency"},
	} {
		for _, key := range []string{"other", "acme"} {
			wantProSetting(t, fmt.Sprintf(file, c.own, c.other, c.other), key, c.setting, c.want)
			wantProSetting(t, fmt.Sprintf(file, c.own, c.other, c.other), key, "count", "50")
		}
	}
}

func TestMistakesInALimitWithoutAnAlgorithm(t *testing.T) {
	t.Parallel()
	const (
		long    = "limits[0].algorithm: is required for a period above a day: write quota"
		several = "limits[0].rate: has several rates"
	)
	for settings, want := range map[string]string{
		"limits: [{rate: 1000/month}]":        long,
		"limits: [{rate: 1000/25h}]":          long,
		"limits: [{count: 5, period: week}]":  long,
		"limits: [{rate: 5/lifetime}]":        long,
		"limits: [{rate: 5/week, burst: 2}]":  long,
		"limits: [{rate: 5/minit}]":           "limits[0].rate: the period must be",
		"limits: [{rate: '1,000/day'}]":       "ambiguous separator",
		"limits: [{rate: '9/day, 5/h'}]":      several,
		"limits: [{rate: 9/day;5/h}]":         several,
		"limits: [{rate: 9 per day, 5/h}]":    several,
		"limits: [{rate: 5/day, soft: true}]": "limits[0].soft: ",

		"limits: [{rate: 10/day, unit: usd}]":              "limits[0].algorithm: is required for money: write quota",
		"limits: [{rate: 10/month, unit: usd}]":            "limits[0].algorithm: is required for money: write quota",
		"limits: [{rate: 10/day, timezone: Europe/Paris}]": "limits[0].algorithm: is required with timezone: write quota",

		"durable: true, limits: [{rate: 5/day}]":                                        "none of the policy's limits can be durable",
		"limits: [{rate: 5/min}], overrides: [{key: a, limits: [{rate: 9/month}]}]":     "overrides[0]." + long,
		"limits: [{rate: 5/5}], overrides: [{key: a, limits: [{rate: 9/s, burst: 2}]}]": "policies[0].limits[0].rate: ",
	} {
		got := faultText(t, Source{File: write(t, "a.yaml", "policies: [{name: p, "+settings+"}]")})
		if !strings.Contains(got, want) || strings.Count(got, "policies[0]") != 1 {
			t.Errorf("%s: got %q, want only %q", settings, got, want)
		}
	}
}
