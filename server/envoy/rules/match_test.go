package rules

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

const tree = `
domain: d
descriptors:
  - {key: user, rate_limit: &l {unit: day}}
  - {key: user, value: "a*", rate_limit: *l}
  - {key: user, value: "ab*", rate_limit: *l}
  - {key: user, value: abc, rate_limit: *l}
  - {key: user, value: free}
  - key: plan
    rate_limit: *l
    shadow_mode: true
    quota_mode: true
    descriptors:
      - {key: path, rate_limit: *l}
  - key: plan
    value: pro
    descriptors:
      - {key: method, rate_limit: *l}
  - key: file
    value: "/x/*/y*"
    share_threshold: true
    rate_limit: *l
    descriptors:
      - {key: user, rate_limit: *l}
`

func TestMatch(t *testing.T) {
	d := mustLoad(t, tree).Domain("d")
	for descriptor, want := range map[string]string{
		"user=z":                "user",
		"user=":                 "user",
		"user=abc":              "user_abc", // an exact value comes before wildcards
		"user=abd":              "user_a*",  // the first wildcard, not the longest
		"user=a":                "user_a*",
		"user=Abc":              "user",
		"User=abc":              "",
		"user=free":             "",
		"user=z path=/":         "", // a surplus entry
		"plan=basic":            "plan",
		"plan=basic path=/":     "plan.path",
		"plan=basic other=/":    "", // the parent's limit does not apply
		"plan=pro":              "",
		"plan=pro path=/":       "", // no backtracking
		"plan=pro method=GET":   "plan_pro.method",
		"path=/ plan=basic":     "",
		"file=/x/1/y2 user=ann": "file_/x/*/y*.user",
		"file=/x/y":             "",
		"":                      "",
	} {
		rule, key := Match(d, entries(descriptor), []byte("before"))
		got := ""
		if rule != nil {
			got = rule.Label
		}
		if got != want || !strings.HasPrefix(string(key), "before") || (rule == nil) != (string(key) == "before") {
			t.Errorf("%q matches %q with the key %q, want %q", descriptor, got, key, want)
		}
	}
	if rule, _ := Match(d, entries("plan=basic path=/"), nil); rule.Shadow || rule.Quota {
		t.Error("a child inherits the modes of its parent")
	}
}

func TestCounterNames(t *testing.T) {
	d := mustLoad(t, tree).Domain("d")
	name := func(descriptor string) string {
		_, key := Match(d, entries(descriptor), nil)
		return string(key)
	}
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"user=a1", "user=a2", false},
		{"file=/x/1/y", "file=/x/2/yz", true},
		{"file=/x/1/y user=ann", "file=/x/2/y user=ann", true},
		{"file=/x/1/y user=ann", "file=/x/1/y user=bob", false},
		{"plan=a_path_b", "plan=a path=b", false},
		{"plan=a_path_b path=c", "plan=a path=b_path_c", false},
	} {
		if a, b := name(c.a), name(c.b); a == "" || b == "" || (a == b) != c.same {
			t.Errorf("%q and %q have the counters %q and %q", c.a, c.b, a, b)
		}
	}
	// Nodes of different versions must agree on this.
	const want = "\x01d\x02\x04plan\x01a\x04path\x02/b"
	if got, override := name("plan=a path=/b"), AppendKey(d, entries("plan=a path=/b"), nil); got != want || string(override) != want {
		t.Errorf("got %q and, for an override, %q; want %q", got, override, want)
	}
}

func TestMatchDoesNotAllocate(t *testing.T) {
	d := mustLoad(t, tree).Domain("d")
	descriptor := entries("file=/x/" + strings.Repeat("1", 100) + "/y user=ann")
	buffer := make([]byte, 0, 256)
	if n := testing.AllocsPerRun(10, func() { Match(d, descriptor, buffer) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestLabelsAreShortAndPrintable(t *testing.T) {
	set, err := New([]Config{{Domain: "\x1b\xff", Descriptors: []Descriptor{
		{Key: "kk", Value: strings.Repeat("é", 500), RateLimit: &RateLimit{Unit: "day"}},
	}}}, Options{})
	testkit.Must(t, err)
	d := set.Domains()[0]
	if label := d.Rules()[0].Label; d.Label() != `\x1b\xff` || label != "kk_"+strings.Repeat("é", 97)+"..." {
		t.Errorf("got %q and %q", d.Label(), label)
	}
}

func BenchmarkMatch(b *testing.B) {
	d := mustLoad(b, tree).Domain("d")
	for _, text := range []string{"user=abc", "plan=basic path=/orders", "file=/x/1/y2 user=ann"} {
		b.Run(text, func(b *testing.B) {
			descriptor := entries(text)
			buffer := make([]byte, 0, 256)
			b.ReportAllocs()
			for b.Loop() {
				Match(d, descriptor, buffer)
			}
		})
	}
}
