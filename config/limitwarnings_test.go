package config

import (
	"os"
	"strings"
	"testing"
)

func TestWarningsAboutLimits(t *testing.T) {
	t.Parallel()
	const (
		small  = "{algorithm: sliding_window, rate: 1/10s}"
		large  = "{algorithm: sliding_window, rate: 10/10s}"
		tokens = "limits: [{algorithm: token_bucket, rate: 9k/min, unit: tokens}]"
	)
	for _, c := range []struct{ settings, path, detail string }{
		{"limits: [" + small + "]", "limits[0]", "use sliding_log"},
		{"limits: [{algorithm: sliding_window, rate: 9/h}]", "limits[0]", "holds only 9"},
		{"limits: [{algorithm: sliding_window, rate: 90k/h}], cost: 30k", "limits[0]", "use token_bucket"},
		{"limits: [" + large + "], tiers: {by: attr:a, sets: [{name: t, limits: [" + small + "]}]}", "tiers.sets[0].limits[0]", "use sliding_log"},
		{"limits: [" + large + "], overrides: [{key: a, limits: [" + small + "]}, {key: b, limits: [" + small + "]}]", "overrides[0].limits[0]", "1 more"},
		{"limits: [" + large + "]", "", ""},
		{"limits: [{algorithm: sliding_window, rate: 0/s}]", "", ""},

		{"key: [header:K], " + tokens, "limits[0]", "counts tokens, but the policy gives it no cost"},
		{"match: {path: /v1/**}, limits: [{name: bytes, algorithm: token_bucket, rate: 9k/min}]", "limits[0]", "counts bytes"},
		{"key: [header:K], cost: 500, " + tokens, "", ""},
		{"key: [header:K], cost: {attr: n}, " + tokens, "", ""},
		{"key: [header:K], cost: {named: [{name: tokens}]}, " + tokens, "", ""},
		{"key: [attr:user], " + tokens, "", ""},
		{tokens, "", ""},
	} {
		w := mustLoad(t, Source{File: write(t, "c.yaml", "policies: [{name: p, "+c.settings+"}]")}).Warnings()
		if len(w) != min(len(c.path), 1) || (len(w) == 1 && (w[0].Path != "policies[0]."+c.path || !strings.Contains(w[0].Detail, c.detail))) {
			t.Errorf("%s: got %v, want %q at %q", c.settings, w, c.detail, c.path)
		}
	}
}

func TestDocumentedPoliciesHaveSoundLimitsAndConditions(t *testing.T) {
	t.Parallel()
	for _, name := range append(manualPages(t), "../README.md") {
		page, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range yamlBlock.FindAllSubmatch(page, -1) {
			c, err := load(readDocument(name, block[1]), Source{}, newFiles())
			if err != nil { // another product's file; TestSchemaAcceptsWhatLoads covers the rest
				continue
			}
			for _, w := range c.Warnings() {
				if strings.Contains(w.Path, "limits[") || strings.Contains(w.Detail, "is empty") {
					t.Error(w)
				}
			}
		}
	}
}
