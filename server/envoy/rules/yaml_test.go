package rules

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	yamlv2 "go.yaml.in/yaml/v2"
)

// These types let upstream's YAML library say what a file means.
type (
	v2File struct {
		Domain      string
		Descriptors []v2Descriptor
	}
	v2Descriptor struct {
		Key, Value  string
		Limit       *v2Limit `yaml:"rate_limit"`
		Descriptors []v2Descriptor
		Shadow      bool `yaml:"shadow_mode"`
		Metadata    map[string]any
	}
	v2Limit struct {
		Unit, Name string
		Amount     uint32 `yaml:"requests_per_unit"`
		Unlimited  bool
		Replaces   []struct{ Name string }
	}
)

// v2Accepts applies the format's rule for types and names to a decoded value.
func v2Accepts(value any) bool {
	switch value := value.(type) {
	case map[any]any:
		for key, child := range value {
			if name, _ := key.(string); places[name] == "" || (name != "metadata" && !v2Accepts(child)) {
				return false
			}
		}
	case []any:
		for _, item := range value {
			if _, ok := item.(map[any]any); !ok || !v2Accepts(item) {
				return false
			}
		}
	case float64, uint64:
		return false
	}
	return true
}

func v2JSON(value any) any {
	switch value := value.(type) {
	case map[any]any:
		m := make(map[string]any)
		for key, child := range value {
			m[fmt.Sprint(key)] = v2JSON(child)
		}
		return m
	case []any:
		for i := range value {
			value[i] = v2JSON(value[i])
		}
	case int:
		return float64(value)
	case uint64:
		return float64(value)
	}
	return value
}

func fromV2(list []v2Descriptor) (out []Descriptor) {
	for _, d := range list {
		for key, value := range d.Metadata {
			d.Metadata[key] = v2JSON(value)
		}
		next := Descriptor{Key: d.Key, Value: d.Value, ShadowMode: d.Shadow, Metadata: d.Metadata, Descriptors: fromV2(d.Descriptors)}
		if l := d.Limit; l != nil {
			next.RateLimit = &RateLimit{Unit: l.Unit, Name: l.Name, RequestsPerUnit: l.Amount, Unlimited: l.Unlimited}
			for _, r := range l.Replaces {
				next.RateLimit.Replaces = append(next.RateLimit.Replaces, r.Name)
			}
		}
		out = append(out, next)
	}
	return out
}

// meaning prints descriptors without their lines.
func meaning(list []Descriptor) string {
	var b strings.Builder
	for _, d := range list {
		fmt.Fprintf(&b, "{%q %q %t %v", d.Key, d.Value, d.ShadowMode, d.Metadata)
		if len(d.Metadata) > 0 {
			typed, _ := json.Marshal(d.Metadata) // fails for NaN, on both sides
			b.Write(typed)
		}
		if l := d.RateLimit; l != nil {
			fmt.Fprintf(&b, " %q %q %d %t %q", l.Unit, l.Name, l.RequestsPerUnit, l.Unlimited, l.Replaces)
		}
		b.WriteString(meaning(d.Descriptors) + "}")
	}
	return b.String()
}

// compareWithV2 reports whether the file is valid.
func compareWithV2(t *testing.T, text string) bool {
	t.Helper()
	var generic map[any]any
	var want v2File
	valid := yamlv2.Unmarshal([]byte(text), &generic) == nil && v2Accepts(generic) && yamlv2.Unmarshal([]byte(text), &want) == nil
	got, err := Parse("f.yaml", []byte(text))
	if (err == nil) != valid {
		t.Errorf("%s\nyaml.v2 accepts it: %t; Parse: %v", text, valid, err)
	} else if a, b := got.Domain+meaning(got.Descriptors), want.Domain+meaning(fromV2(want.Descriptors)); valid && a != b {
		t.Errorf("%s\n got %s\nwant %s", text, a, b)
	}
	return valid
}

var oddScalars = append(strings.Fields(`a y N yes Off oN true TRUE tRue null Null ~ "null" '~' "" 'yes' 0 7 +7 -7 -0 010 09 0o17 0x1f 0b11 -0b1
	1_000 _1 1e3 1. .5 .inf -.INF .nan 1:30 4294967295 4294967296 9223372036854775808 99999999999999999999 1e999
	2030-01-02 2030-01-02T03:04:05Z 192.0.2.1 << = [] {} [a] [{}] {name:} {a:}`),
	"", "!!str 1.5", "!!str yes", "!!int '7'", "!!int x", "!!float 7", "!!bool yes", "!!bool 'no'", "!!null ''", "!custom 7", "!!binary YQ==")

func TestScalarsMeanWhatTheyDoUpstream(t *testing.T) {
	for _, scalar := range oddScalars {
		for _, field := range []string{
			"value: %s", "shadow_mode: %s", "unit: %s", "descriptors: %s", "rate_limit: %s", "metadata: %s", "%s: a", "<<: %s",
			"rate_limit:\n    requests_per_unit: %s", "rate_limit:\n    replaces: %s", "metadata:\n    a: %s", "metadata:\n    a:\n      %s: b",
			"value: a\n  value: %s", "value: %s\n  value: a", "rate_limit:\n    requests_per_unit: %s\n    requests_per_unit: 1",
		} {
			if field == "rate_limit: %s" && scalar == "Null" {
				continue // yaml.v2 takes this spelling for an empty block, so upstream refuses the file
			}
			compareWithV2(t, "domain: d\ndescriptors:\n- key: k\n  "+fmt.Sprintf(field, scalar)+"\n")
		}
	}
}

func TestMergesAndRepeatsMeanWhatTheyDoUpstream(t *testing.T) {
	const head = `domain: d
descriptors:
- &a {key: a, value: x, rate_limit: &l {unit: day, requests_per_unit: 1, name: l}, metadata: &m {p: 1}}
- &b {<<: *a, key: b, shadow_mode: true, rate_limit: &k {unit: hour, replaces: [{name: l}]}, descriptors: &list [*a]}
`
	fields := []string{
		"<<: *a", "<<: *b", "<<: [*a, *b]", "<<: [*b, {value: z}]", "key: c", "value: ~", "value: 1.5", "shadow_mode: no",
		"rate_limit: *l", "rate_limit: *k", "rate_limit: ~", "rate_limit: {unlimited: true}", "rate_limit: {unit: week, <<: [*k, *l]}",
		"rate_limit: {<<: *l, requests_per_unit: 2}", "rate_limit: {typo: 1}", "descriptors: *list", "descriptors: [*b]", "descriptors: ~",
		"metadata: *m", "metadata: {q: *m}", "metadata: {p: 2, <<: *m}", "metadata: ~", "name: *l",
	}
	random := rand.New(rand.NewPCG(1, 2))
	valid := 0
	for range 500 {
		chosen := make([]string, 1+random.IntN(5))
		for i := range chosen {
			chosen[i] = fields[random.IntN(len(fields))]
		}
		if compareWithV2(t, head+"- {"+strings.Join(chosen, ", ")+"}\n") {
			valid++
		}
	}
	if valid < 250 || valid == 500 {
		t.Errorf("%d of 500 files are valid: the generator is lopsided", valid)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(withLimit("unit: day, requests_per_unit: 010, name: a, replaces: [{name: b}], algorithm: token_bucket, burst: 2"))
	f.Add("domain: d\ndescriptors:\n- &a {key: k, value: 'a*b*', share_threshold: yes, metadata: {a: [1, {b: ~}]}}\n- {<<: *a, key: l, descriptors: [*a]}\n---\nx")
	f.Fuzz(func(t *testing.T, text string) {
		set, err := load(text)
		var messages []string
		if err != nil {
			messages = strings.Split(err.Error(), "\n")
		} else {
			for _, w := range set.Warnings() {
				messages = append(messages, w.String())
			}
			for _, d := range set.Domains() {
				Match(d, entries("k=a-b-c k=b"), nil)
			}
		}
		for _, m := range messages {
			if !strings.HasPrefix(m, "f.yaml") || !utf8.ValidString(m) || printable(m, len(m)) != m {
				t.Errorf("unsafe message %q", m)
			}
		}
	})
}
