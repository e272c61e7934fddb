package rules

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/murmurate/murmurate/internal/testkit"

	"github.com/murmurate/murmurate/limiter"
)

// withDescriptor returns a file whose only descriptor, on line 3, has the given fields.
func withDescriptor(fields string) string { return "domain: d\ndescriptors:\n  - {" + fields + "}\n" }

func withLimit(fields string) string { return withDescriptor("key: k, rate_limit: {" + fields + "}") }

func onlyRule(t *testing.T, text string) Rule {
	t.Helper()
	list := mustLoad(t, text).Domain("d").Rules()
	if len(list) != 1 {
		t.Fatalf("%d rules, want 1", len(list))
	}
	return *list[0]
}

func TestFields(t *testing.T) {
	for text, want := range map[string]Rule{
		withLimit("unit: WeEk, requests_per_unit: 4294967295"): {Unit: Week, RequestsPerUnit: 1<<32 - 1},
		withLimit("unit: year"):                                {Unit: Year},
		withLimit("unit: day, requests_per_unit: 010"):         {Unit: Day, RequestsPerUnit: 8},
		withLimit("unit: day, requests_per_unit: 1_000"):       {Unit: Day, RequestsPerUnit: 1000},
		withLimit("unit: day, unit: hour"):                     {Unit: Hour},
		withLimit("unlimited: yes, unit: eon"):                 {Unlimited: true},
		withLimit("unit: day, shadow_mode: true"):              {Unit: Day},
		withLimit("unit: day, <<: {unit: month}"):              {Unit: Month},
		withLimit("unit: day, name: a, replaces: [{name: b}]"): {Unit: Day, Name: "a", Replaces: []string{"b"}},
		withLimit("unit: minute, requests_per_unit: 5, algorithm: token_bucket, burst: 9"): {
			Unit: Minute, RequestsPerUnit: 5, Limit: &limiter.Limit{Algorithm: limiter.TokenBucket, Count: 5, Period: time.Minute, Burst: 9},
		},
		withLimit("unit: year, requests_per_unit: 4294967295, algorithm: sliding_window"): {
			Unit: Year, RequestsPerUnit: 1<<32 - 1, Limit: &limiter.Limit{Algorithm: limiter.SlidingWindow, Count: 1<<32 - 1, Period: 365 * day},
		},
		withDescriptor("key: k, shadow_mode: on, quota_mode: true, rate_limit: {unit: second}"): {Unit: Second, Shadow: true, Quota: true},
		withDescriptor("key: k, rate_limit: {unit: day}, metadata: {a: [1, 2.5, no], b: {3: ~}, c: 2030-01-02}"): {
			Unit: Day, Metadata: map[string]any{"a": []any{1.0, 2.5, false}, "b": map[string]any{"3": nil}, "c": "2030-01-02"},
		},
	} {
		want.Label = "k"
		want.Group = 4020555464 // all releases must agree on it
		if got := onlyRule(t, text); !reflect.DeepEqual(got, want) {
			t.Errorf("%sgot %+v, want %+v", text, got, want)
		}
	}
}

func TestInvalidUnitMultipliers(t *testing.T) {
	mustLoad(t, withLimit("unit: day, unit_multiplier: 366"))
	for text, want := range map[string]string{
		withLimit("unit: day, unit_multiplier: 0"):                                    "unit_multiplier is 0",
		withLimit("unit: day, unit_multiplier: "):                                     "unit_multiplier is 0 or empty",
		withLimit("unit: day, unit_multiplier: -1"):                                   "unit_multiplier must be a whole number",
		withLimit("unit: day, unit_multiplier: 367"):                                  "lower unit_multiplier to at most 366",
		withLimit("unit: year, unit_multiplier: 4294967295, algorithm: token_bucket"): "lower unit_multiplier to at most 1",
		withLimit("unlimited: true, unit_multiplier: 2"):                              "remove unit_multiplier or unlimited",
		withDescriptor("key: k, unit_multiplier: 2, rate_limit: {unit: day}"):         "put it inside rate_limit",
	} {
		_, err := load(text)
		wantError(t, err, "f.yaml:3: ", want)
		if strings.Contains(err.Error(), "\n") {
			t.Errorf("more than one error: %v", err)
		}
	}
}

func TestValuesAreTextAsWritten(t *testing.T) {
	for written, label := range map[string]string{
		"123": "k_123", "true": "k_true", "No": "k_No", "010": "k_010", "0x1F": "k_0x1F", "2030-01-02": "k_2030-01-02",
		"192.0.2.1": "k_192.0.2.1", `"1.5"`: "k_1.5", "null": "k", "~": "k", `""`: "k", `"null"`: "k_null",
	} {
		if got := onlyRule(t, withDescriptor("key: k, value: "+written+", rate_limit: {unit: day}")).Label; got != label {
			t.Errorf("value: %s gives %q, want %q", written, got, label)
		}
	}
}

func TestEncodings(t *testing.T) {
	text := withDescriptor("key: é, rate_limit: {unlimited: true}")
	wide := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(text)) {
		wide = append(wide, byte(u), byte(u>>8))
	}
	const json = "{\n\t\"domain\": \"d\",\n\t\"descriptors\": [{\"key\": \"é\", \"rate_limit\": {\"unlimited\": true}}]\n}"
	for _, variant := range []string{"\ufeff" + text, strings.ReplaceAll(text, "\n", "\r\n"), string(wide), "---\n" + text + "---\n", json} {
		if set := mustLoad(t, variant); set.Domain("d").Rules()[0].Label != "é" || len(set.Warnings()) > 0 {
			t.Errorf("%q is misread", variant)
		}
	}
}

func TestErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                                   "f.yaml:1: config file cannot have empty domain",
		"# nothing\ndomain:\n":               "f.yaml:2: config file cannot have empty domain",
		"---\n---\ndomain: d":                "empty domain",
		"- domain: d":                        "f.yaml:1: error loading config file: the file must be a map",
		"domain: d\ndescriptors:\n\t- x":     "f.yaml:3: error loading config file: yaml: line 3: found character that cannot start any token (YAML is indented with spaces",
		"domain: d\nkey: \xe9":               "f.yaml:2: error loading config file: invalid UTF-8",
		"domain: d\nkey: \x1b":               "f.yaml:2: error loading config file: yaml: line 2: the character U+001B",
		"domain: d\ndescriptors: {key: k}":   "f.yaml:2: error loading config file: descriptors must be a list",
		"domain: d\ndescriptors:\n- x":       "f.yaml:3: config error, yaml file contains list of type other than map: x",
		"domain: d\ndescriptors:\n-\n":       "list of type other than map: null",
		"domain: d\n7: x":                    "f.yaml:2: config error, key is not of type string: 7",
		"domain: d\n<<: x":                   "f.yaml:2: << merges a map",
		"descriptors: &a\n- descriptors: *a": "f.yaml:2: the alias *a is inside its own anchor",
		"domain: d\n\"\\e[2J\\u202e\": x":    `unknown key '\x1b[2J\u202e'`,
		"domain: d\ndescriptors:\n- {key: a, value: b}\n- {key: a_b}":                   "f.yaml:4: duplicate descriptor composite key 'd.a_b'",
		"domain: d\ndescriptors:\n- key: a\n  rate_limit:\n    name: x\n    unit: days": "f.yaml:6: invalid rate limit unit 'days'",

		withDescriptor("value: v"):                                "f.yaml:3: descriptor has empty key",
		withDescriptor("key: k, rateLimits: {}"):                  "f.yaml:3: config error, unknown key 'rateLimits': write rate_limit",
		withDescriptor("key: k, value: 1.5"):                      "f.yaml:3: error checking config: value is 1.5",
		withDescriptor("key: k, value: *"):                        "quote a value that begins with *",
		withDescriptor("key: k, value: v, share_threshold: true"): "f.yaml:3: share_threshold can only be used with wildcard values",
		withDescriptor(`key: k, shadow_mode: "true"`):             `shadow_mode must be true or false, not "true" in quotes`,
		withDescriptor("key: k, metadata: [a]"):                   "metadata must be a map",
		withDescriptor("key: k, metadata: {a: !!binary /w==}"):    "the tag !!binary",
		withDescriptor("key: k, burst: 5"):                        "f.yaml:3: burst is in the wrong place: put it inside rate_limit",

		withLimit(""):                                          "invalid rate limit unit ''",
		withLimit("unit: unknown"):                             "invalid rate limit unit 'unknown'",
		withLimit("unit: day, unlimited: true"):                "should not specify rate limit unit when unlimited",
		withLimit("unit: day, requests_per_unit: 1e3"):         "requests_per_unit is 1e3",
		withLimit("unit: day, requests_per_unit: -1"):          "from 0 to 4294967295, not -1",
		withLimit("unit: day, requests_per_unit: 4294967296"):  "from 0 to 4294967295",
		withLimit(`unit: day, requests_per_unit: "5"`):         `not "5" in quotes`,
		withLimit("unit: day, replaces: [a]"):                  "'- name: ...' in replaces",
		withLimit("unit: day, replaces: [{name: }]"):           "should not have an empty replaces entry",
		withLimit("unit: day, name: a, replaces: [{name: a}]"): "replaces should not contain name of same descriptor",
		withLimit("unit: day, algorithm: concurrency"):         "invalid algorithm 'concurrency'",
		withLimit("unit: day, algorithm: leaky_bucket"):        "use token_bucket",
		withLimit("unit: day, burst: 5"):                       "set algorithm: token_bucket",
		withLimit("unlimited: true, algorithm: token_bucket"):  "an unlimited rule counts nothing",
	} {
		t.Run(want, func(t *testing.T) {
			_, err := load(text)
			wantError(t, err, want)
		})
	}
}

func TestWarnings(t *testing.T) {
	for text, want := range map[string]string{
		withLimit("unlimited: true, shadow_mode: true"):                "f.yaml:3: shadow_mode is ignored here: put it in a descriptor",
		withDescriptor("key: k, requests_per_unit: 5"):                 "f.yaml:3: requests_per_unit is ignored here: put it inside rate_limit",
		withDescriptor("key: k, detailed_metric: true"):                "f.yaml:3: detailed_metric has no effect",
		withLimit("unit: day, requests_per_unit: 010"):                 "f.yaml:3: 010 is octal and means 8",
		withLimit("unit: day, requests_per_unit: "):                    "f.yaml:3: requests_per_unit is missing",
		withLimit("unit: day, <<: {unit: hour, requests_per_unit: 1}"): "f.yaml:3: unit is overridden",
		"domain: d\ndomain: e":                                         "f.yaml:1: domain is overridden by line 2",
		"domain: d\n---\ndomain: e":                                    "f.yaml:2: everything after the first YAML document is ignored",
		withLimit("<<: {unit: hour}, unit: day, requests_per_unit: 0"): "",
		withLimit("unit: day, requests_per_unit: 1_000"):               "",
	} {
		got := mustLoad(t, text).Warnings()
		if (want == "" && len(got) > 0) || (want != "" && (len(got) != 1 || !strings.HasPrefix(got[0].String(), want))) {
			t.Errorf("%s\ngives %v, want %q", text, got, want)
		}
	}
}

func TestLimits(t *testing.T) {
	nested := func(depth int) string {
		return "domain: d\ndescriptors: " + strings.Repeat("[{key: k, descriptors: ", depth) + "[]" + strings.Repeat("}]", depth)
	}
	repeat := func(n int, format string) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, format, i+1, i)
		}
		return b.String()
	}
	mustLoad(t, nested(maxDepth))
	for _, c := range []struct{ text, want string }{
		{nested(maxDepth + 1), "descriptors are nested more than 100 levels"},
		{nested(1000), "values are nested more than 300 levels"},
		{"a0: &a0 x\n" + repeat(400, "a: &a%d [*a%d]\n"), "values are nested more than 300 levels"},
		{"a0: &a0 {key: k}\n" + repeat(60, "a: &a%d {<<: [*a%[2]d, *a%[2]d]}\n"), "aliases add more than"},
		{"a: &a " + strings.Repeat("x", 1<<16) + "\nb: [" + strings.Repeat("*a,", 2000) + "]", "aliases add more than"},
		{strings.Repeat("#", maxFile+1), "larger than 64 MiB"},
	} {
		_, err := load(c.text)
		wantError(t, err, c.want)
	}
	_, err := load(repeat(500, "field%d"+strings.Repeat("x", 500)+": %d\n"))
	if text := err.Error(); strings.Count(text, "\n") != maxProblems-1 || len(text) > maxProblems*2*maxQuoted {
		t.Errorf("500 errors take %d lines and %d bytes", strings.Count(text, "\n")+1, len(text))
	}
	c := newCompiler(Options{})
	c.descriptors = maxDescriptors - 1
	c.add(&Config{Domain: "d", Descriptors: []Descriptor{{Key: "a"}, {Key: "b", Line: 7}, {Key: "c"}}})
	_, err = c.finish()
	wantError(t, err, ":7: there are more than 1000000 descriptors")
}

func TestExamplesOfTheDocumentation(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/envoy.md")
	testkit.Must(t, err)
	blocks := regexp.MustCompile("(?s)```yml\n(domain:.*?)```").FindAllSubmatch(page, -1)
	if len(blocks) < 3 {
		t.Fatalf("found %d rule files", len(blocks))
	}
	for _, block := range blocks {
		if set := mustLoad(t, string(block[1])); set.Len() == 0 || len(set.Warnings()) > 0 {
			t.Errorf("%s\nhas %d rules and the warnings %v", block[1], set.Len(), set.Warnings())
		}
	}
	for name := range places {
		if !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("the page does not mention %s", name)
		}
	}
}
