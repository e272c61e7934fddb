package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/policy"
)

// tieredFile takes the settings of a limit, of its tier and of an override, each beginning with the algorithm.
const tieredFile = `
policies:
  - name: p
    limits: [{algorithm: %s}]
    tiers: {by: attr:plan, sets: [{name: pro, limits: [{algorithm: %s}]}]}
    overrides: [{key: acme, limits: [{algorithm: %s}]}]
`

func TestTiersAndOverridesKeepOmittedSettings(t *testing.T) {
	t.Parallel()
	const (
		month = "quota, rate: 5/month"
		hour  = "fixed_window, rate: 5/h"
		slots = "concurrency, count: 5"
	)
	for _, c := range [][3]string{
		{month, "soft", "true"}, {month, "anchor", "15"}, {month, "timezone", "Asia/Tokyo"}, {month, "starts_at", "09:00"},
		{month, "unit", "bytes"}, {hour, "durable", "true"}, {slots, "ttl", "5m"},
	} {
		plain := c[0]
		setting := c[1]
		want := c[2]
		full := fmt.Sprintf("%s, %s: %s", plain, setting, want)
		for _, file := range []string{fmt.Sprintf(tieredFile, full, plain, plain), fmt.Sprintf(tieredFile, plain, full, plain)} {
			wantProSetting(t, file, "other", setting, want)
			wantProSetting(t, file, "acme", setting, want)
		}
	}
	wantProSetting(t, fmt.Sprintf(tieredFile, hour+", align: first", hour, hour), "other", "align", "first")
	wantProSetting(t, fmt.Sprintf(tieredFile, month, month+", soft: true", month+", soft: false"), "acme", "soft", "")
	wantProSetting(t, fmt.Sprintf(tieredFile, month+", soft: true", month+", soft: false", month), "acme", "soft", "")
	wantProSetting(t, fmt.Sprintf(tieredFile, month, month, month+", durable: false"), "acme", "durable", "false")
	wantProSetting(t, fmt.Sprintf(tieredFile, month, month+", durable: false", month), "acme", "durable", "true")
}

// wantProSetting checks a setting of the limit that key has in the tier pro.
func wantProSetting(t *testing.T, file, key, setting, want string) {
	t.Helper()
	_, set := loadPlans(t, "FILE", file)
	applied, err := set.Apply(nil, &policy.Request{Policy: "p", Key: key, Tier: "pro"}, policy.MatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
	spec := policy.SpecOf(&applied[0].Plan.Policy().Limits[0])
	if got := spec.Get(setting); got != want {
		t.Errorf("%s has %s: %q, want %q in%s", key, setting, got, want, file)
	}
}

func TestAlignWarnings(t *testing.T) {
	t.Parallel()
	check := func(own, tier, override, want string) {
		t.Helper()
		file := fmt.Sprintf(tieredFile, own, tier, override)
		c, err := loadWithDataDir("FILE", file)
		if err != nil {
			t.Fatal(err)
		}
		got := c.Warnings()
		if len(got) != min(len(want), 1) || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("got %v, want %q in%s", got, want, file)
		}
	}
	const month = "quota, rate: 5/month"
	for limit, want := range map[string]string{
		"quota, rate: 20/1 week":              "resets on Thursdays",
		"quota, rate: 20 per 7 days":          "write 20/week",
		"fixed_window, rate: 20/168h":         "write 20/week",
		"quota, count: 20, period: 1w":        "write 20/week",
		"quota, rate: 20/2 weeks":             "write align: first",
		"quota, rate: 20/week":                "",
		"quota, rate: 20/8d":                  "",
		"quota, rate: 20/7d, align: epoch":    "",
		"quota, rate: 20/7d, align: calendar": "",
		"sliding_window, rate: 20/1 week":     "",
	} {
		check(limit, month, month, want)
		check(month, limit, month, want)
		check(month, month, limit, want)
	}
	const first = month + ", align: first"
	check(first, month, first, "write align: first, which starts its counts from zero, or align: calendar")
	check(month, first, month, "overrides[0].limits[0]: does not inherit align: first")
	check(first, month+", align: calendar", first, "")
}

func TestAnchorWithALeadingZero(t *testing.T) {
	t.Parallel()
	const month = "quota, rate: 5/month"
	schema := compiled(t)
	for written, want := range map[string]string{"05": "5", "08": "8", "09": "9", `"05"`: "5", "'08'": "8", "10": "10"} {
		file := fmt.Sprintf(tieredFile, month+", anchor: "+written, month, month)
		wantProSetting(t, file, "other", "anchor", want)
		if err := judge(t, schema, []byte(file)); err != nil {
			t.Errorf("%s: %v", written, err)
		}
	}
	for _, written := range []string{"00", "010"} {
		if _, err := loadWithDataDir("FILE", fmt.Sprintf(tieredFile, month+", anchor: "+written, month, month)); err == nil {
			t.Errorf("%s is accepted", written)
		}
	}
}
