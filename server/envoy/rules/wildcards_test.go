package rules

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestFirstWildcardAgreesWithRegexp(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	word := func(alphabet string, n int) string {
		b := make([]byte, random.IntN(n))
		for i := range b {
			b[i] = alphabet[random.IntN(len(alphabet))]
		}
		return string(b)
	}
	for range 1000 {
		var w wildcards
		var references []*regexp.Regexp
		for i := range 1 + random.IntN(8) {
			pattern := word("aabbc*", 5) + "*" + word("aabbc*", 6)
			w.add(pattern, &node{order: i})
			references = append(references, regexp.MustCompile("^"+strings.ReplaceAll(pattern, "*", ".*")+"$"))
		}
		for range 30 {
			text := word("aaabbbc*", 11)
			got := -1
			if n := w.match([]byte(text)); n != nil {
				got = n.order
			}
			if want := slices.IndexFunc(references, func(r *regexp.Regexp) bool { return r.MatchString(text) }); got != want {
				t.Fatalf("%q matches number %d of %q, want %d", text, got, references, want)
			}
		}
	}
}

// A matcher that backtracks would never finish this.
func TestWildcardsDoNotBacktrack(t *testing.T) {
	var w wildcards
	w.add(strings.Repeat("*a", 100)+"*b*", new(node))
	for i := range 20 {
		w.add(strings.Repeat("*a", i)+"*c", new(node))
	}
	if w.match([]byte(strings.Repeat("a", 1<<16))) != nil {
		t.Error("matched without a b or a c")
	}
}

// routeShapes have a number in each place that a pattern can have it.
var routeShapes = []string{"/tenants/%d/*", "*.%d.example.com", "/api/*/tenants/%d/*", "*/%d/*/edit"}

func manyWildcards(t testing.TB, shape string, n int) *Domain {
	t.Helper()
	config := Config{Domain: "d"}
	for i := range n {
		config.Descriptors = append(config.Descriptors, Descriptor{
			Key: "k", Value: fmt.Sprintf(shape, i), RateLimit: &RateLimit{Unit: "day", RequestsPerUnit: uint32(i)},
		})
	}
	set, err := New([]Config{config}, Options{})
	testkit.Must(t, err)
	return set.Domain("d")
}

func TestManyWildcardsInOneList(t *testing.T) {
	n := testkit.Pick(t, 3000, 30_000)
	for _, shape := range routeShapes {
		d := manyWildcards(t, shape, n)
		for i := range n + 1 {
			value := strings.ReplaceAll(fmt.Sprintf(shape, i), "*", "x")
			if rule, _ := Match(d, []entry{{"k", value}}, nil); (rule == nil) != (i == n) || (rule != nil && rule.RequestsPerUnit != uint32(i)) {
				t.Fatalf("%s matches %+v", value, rule)
			}
		}
	}
}

// gatewayRoute is the descriptor that Envoy Gateway makes for a route without a host name.
func gatewayRoute(i int) string {
	return fmt.Sprintf(`  - key: httproute/ns/app-%[1]d/rule/0/match/0/*
    value: httproute/ns/app-%[1]d/rule/0/match/0/*
    descriptors:
      - key: rule-0-match--1
        value: rule-0-match--1
        rate_limit: {unit: minute, requests_per_unit: %[1]d}
`, i)
}

func gatewayFile(routes int) string {
	var b strings.Builder
	b.WriteString("domain: d\ndescriptors:\n")
	for i := range routes {
		b.WriteString(gatewayRoute(i))
	}
	return b.String()
}

func TestManyRoutesInOneFile(t *testing.T) {
	d := mustLoad(t, gatewayFile(2000)).Domain("d")
	const route = "httproute/ns/app-1999/rule/0/match/0/*"
	if rule, _ := Match(d, entries(route+"="+route+" rule-0-match--1=rule-0-match--1"), nil); rule == nil || rule.RequestsPerUnit != 1999 {
		t.Errorf("the last route matches %+v", rule)
	}
}

func TestLargeDirectories(t *testing.T) {
	testkit.FullOnly(t)
	const files = 10_001
	dir := t.TempDir()
	for i := range files {
		write(t, filepath.Join(dir, fmt.Sprint(i, ".yaml")), "domain: d\ndescriptors:\n"+gatewayRoute(i))
	}
	write(t, filepath.Join(dir, "large.yaml"), "domain: large\n"+strings.Repeat(" ", 17<<20))
	set, err := NewWatch(dir).Load(Options{MergeDomains: true})
	testkit.Must(t, err)
	if set.Len() != files || set.Domain("large") == nil {
		t.Errorf("got %d rules in %d domains", set.Len(), len(set.Domains()))
	}
}

func BenchmarkManyWildcards(b *testing.B) {
	for _, shape := range routeShapes {
		for _, n := range []int{10, 50_000} {
			b.Run(fmt.Sprintf("%s/%d", strings.ReplaceAll(shape, "/", "_"), n), func(b *testing.B) {
				d := manyWildcards(b, shape, n)
				buffer := make([]byte, 0, 256)
				last := []entry{{"k", strings.ReplaceAll(fmt.Sprintf(shape, n-1), "*", "orders")}}
				b.ReportAllocs()
				for b.Loop() {
					Match(d, last, buffer)
				}
			})
		}
	}
}

func BenchmarkLoadRoutes(b *testing.B) {
	text := gatewayFile(50_000)
	b.SetBytes(int64(len(text)))
	b.ReportAllocs()
	for b.Loop() {
		mustLoad(b, text)
	}
}
