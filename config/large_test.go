package config

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// largeFiles has, for each format, the head of a file, one override, and the tail.
var largeFiles = map[string][3]string{
	"yaml": {
		"policies:\n- name: api\n  key: [header:X-Api-Key]\n  limits: [{algorithm: token_bucket, rate: 10/s}]\n  overrides:\n",
		"  - {key: k%d, limits: [{algorithm: token_bucket, rate: %[1]d/s}]}\n",
	},
	"json": {
		`{"policies":[{"name":"api","key":["header:X-Api-Key"],"limits":[{"algorithm":"token_bucket","rate":"10/s"}],"overrides":[`,
		`{"key":"k%d","limits":[{"algorithm":"token_bucket","rate":"%[1]d/s"}]},` + "\n",
		`{"key":"last","blocked":true}]}]}`,
	},
	"toml": {
		"[[policies]]\nname='api'\nkey=['header:X-Api-Key']\nlimits=[{algorithm='token_bucket',rate='10/s'}]\n",
		"[[policies.overrides]]\nkey='k%d'\nlimits=[{algorithm='token_bucket',rate='%[1]d/s'}]\n",
	},
}

func withOverrides(format string, n int) string {
	parts := largeFiles[format]
	var b strings.Builder
	b.WriteString(parts[0])
	for i := range n {
		fmt.Fprintf(&b, parts[1], i+1)
	}
	return b.String() + parts[2]
}

func withErrors(n int) string { return strings.ReplaceAll(withOverrides("yaml", n-1), "rate:", "rat:") }

func TestOnlyTheFirst50ErrorsArePrinted(t *testing.T) {
	t.Parallel()
	for n, last := range map[int]string{50: "overrides[48]", 51: "and 1 more (51 errors", 2000: "and 1950 more (2000 errors"} {
		_, err := Load(Source{File: write(t, "c.yaml", withErrors(n))})
		if faults, ok := errors.AsType[*Faults](err); !ok || len(faults.List) != n {
			t.Fatalf("want %d errors, got %v", n, err)
		}
		lines := strings.Split(err.Error(), "\n")
		if len(lines) != min(n, 51) || !strings.Contains(lines[0], "c.yaml:4:") || !strings.Contains(lines[len(lines)-1], last) {
			t.Errorf("%d errors print as %d lines, ending in %q", n, len(lines), lines[len(lines)-1])
		}
	}
}

func TestAllocationsPerOverride(t *testing.T) { //nolint:paralleltest // counts the allocations of the process
	const n, limit = 2000, 100
	source := Source{File: write(t, "c.yaml", withOverrides("yaml", n))}
	if got := testing.AllocsPerRun(1, func() { mustLoad(t, source) }) / n; got > limit {
		t.Errorf("%.0f allocations per override, want at most %d", got, limit)
	}
}

func TestReportingErrorsIsLinear(t *testing.T) { //nolint:paralleltest // counts the allocations of the process
	for name, file := range map[string]func(n int) string{
		"unknown settings": withErrors,
		"invalid values":   func(n int) string { return strings.ReplaceAll(withOverrides("yaml", n-1), "/s", "/x") },
	} {
		cost := func(n int) (allocations, size float64) {
			data := []byte(file(n))
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := load(readDocument("FILE", data), Source{}, newFiles())
			if faults, ok := errors.AsType[*Faults](err); !ok || len(faults.List) != n || err.Error() == "" {
				t.Fatalf("%s: want %d errors, got %v", name, n, err)
			}
			runtime.ReadMemStats(&after)
			return float64(after.Mallocs - before.Mallocs), float64(after.TotalAlloc - before.TotalAlloc)
		}
		few, small := cost(500)
		many, large := cost(5000)
		if many > 12*few || large > 20*small {
			t.Errorf("%s: ten times the errors take %.1f times the allocations and %.1f times the bytes", name, many/few, large/small)
		}
	}
}

func BenchmarkLoadOverrides(b *testing.B) {
	for _, format := range []string{"yaml", "json", "toml"} {
		for _, n := range []int{10_000, 100_000} {
			b.Run(fmt.Sprintf("%s/%d", format, n), func(b *testing.B) { benchmarkLoad(b, withOverrides(format, n), true) })
		}
	}
}

func BenchmarkLoadErrors(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) { benchmarkLoad(b, withErrors(n), false) })
	}
}

func benchmarkLoad(b *testing.B, file string, valid bool) {
	b.Helper()
	b.ReportAllocs()
	data := []byte(file)
	for b.Loop() {
		if _, err := load(readDocument("FILE", data), Source{}, newFiles()); (err == nil) != valid {
			b.Fatalf("error = %v", err)
		}
	}
}

// Validation runs after the trees of the overrides have been freed.
func TestInvalidOverrideIsLocatedInEachPolicy(t *testing.T) {
	t.Parallel()
	_, err := Load(Source{File: write(t, "c.yaml", `policies:
- name: a
  limits: &limits [{algorithm: token_bucket, rate: 10/s}]
  overrides: &overrides
  - {key: first, blocked: true}
  - key: second
    limits:
    - algorithm: token_bucket
      rate: 5/x
- {name: b, limits: *limits, overrides: *overrides}
`)})
	faults, ok := errors.AsType[*Faults](err)
	if !ok || len(faults.List) != 2 || faults.List[0].Line != 9 || faults.List[1].Line != 9 {
		t.Errorf("want two errors on line 9, got %v", err)
	}
}
