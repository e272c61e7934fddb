package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/internal/testkit"
)

// readDocument is parseDocument without a memory limit.
func readDocument(name string, data []byte) *document {
	return parseDocument(nil, name, data)
}

const (
	onePolicy = "policies:\n- {name: api, limits: [{rate: 1/s}]}\n"
	oneToken  = "http:\n  tokens: [{name: desk, token: desk-0123456789abcdef, role: support}]\n"
)

func TestDecodingStopsAfterManyErrors(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"a line of a log: [a, b]\n", "- a line of a log\n"} {
		_, err := Load(Source{File: write(t, "c.yaml", onePolicy+strings.Repeat(line, maxFaults+500))})
		faults, ok := errors.AsType[*Faults](err)
		if !ok || len(faults.List) != maxFaults+1 || faults.List[0].Line != 3 || !strings.Contains(faults.List[maxFaults].Detail, "the rest is not checked") {
			t.Errorf("%q: %v", line, err)
		}
	}
}

func TestManyErrorsRevokeNoToken(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"before http": onePolicy + strings.Repeat("a: b\n", maxFaults+1) + oneToken,
		"within http": onePolicy + strings.Replace(oneToken, "\n", "\n"+strings.Repeat("  a: b\n", maxFaults+1), 1),
	} {
		file := write(t, "c.yaml", onePolicy+oneToken)
		w := NewWatch(Source{File: file})
		current := testkit.Value(w.Load())
		testkit.Must(t, os.WriteFile(file, []byte(text), 0o600))
		if next := w.WithTokens(current); !next.HTTP.SameTokens(&current.HTTP) {
			t.Errorf("%s: the tokens are %s", name, describeTokens(&next.HTTP))
		}
	}
}

// numbered repeats format for each of n numbers.
func numbered(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

func TestLittleMemoryHidesOnlyFurtherErrors(t *testing.T) { //nolint:paralleltest // measures the memory of the process
	// These are small until they are compiled.
	policies := "policies:\n" + numbered(100, "- {name: p%d, match: {path_regex: '[a-z]{900}'}, limits: [{rate: 1/s}]}\n")
	for last, want := range map[string]string{
		"":                     "too large to reload",
		"- {unheard: a}\n":     "unknown setting",
		"log: {level: loud}\n": "must be debug",
	} {
		_, err := load(parseDocument(resources.NewRoom(1<<20), "FILE", []byte(policies+last)), Source{}, newFiles())
		if faults, ok := errors.AsType[*Faults](err); !ok || len(faults.List) != 1 || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want only %q", last, err, want)
		}
	}
}

func TestCompiledBytesIsAnUpperBound(t *testing.T) { //nolint:paralleltest // measures the memory of the process
	const (
		n     = 300
		head  = "policies:\n- name: api\n  limits: [{name: a, rate: 1/s}]\n"
		limit = "limits: [{name: a, rate: 5/s}]"
	)
	withRegex := func(regex string) string {
		return head + numbered(n/10, "- {name: p%d, match: {path_regex: '"+regex+"'}, "+limit+"}\n")
	}
	live := func() int64 {
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for name, text := range map[string]string{
		"policies":        head + numbered(n, "- {name: p%d, match: {path: /p%[1]d}, "+limit+"}\n"),
		"limits":          head + numbered(n, "- {name: p%d, limits: [{name: a, rate: 1/s}, {name: b, rate: 9/min}, {name: c, rate: 99/h}]}\n"),
		"tiers":           head + "  tiers:\n    by: attr:plan\n    sets:\n" + numbered(n, "    - {name: t%d, "+limit+"}\n"),
		"overrides":       head + "  overrides:\n" + numbered(10*n, "  - {key: k%d, "+limit+"}\n"),
		"blocked":         head + "  overrides:\n" + numbered(10*n, "  - {cidr: '2001:db8:%x::/48', blocked: true}\n"),
		"exemptions":      head + "  exempt:\n" + numbered(n, "  - header: [{name: X-Team, value: v%d}]\n"),
		"paths":           head + "  match:\n    paths:\n" + numbered(n, "    - /p%d"+strings.Repeat("/a", 20)+"\n"),
		"headers":         head + "  match:\n    header:\n" + numbered(n, "    - name: X-%d\n"),
		"hosts":           head + "  match:\n    hosts:\n" + numbered(n, "    - '*.a.b.h%d.example.com'\n"),
		"a short regex":   withRegex(`^/p%[1]d/[a-z]+$`),
		"a long literal":  withRegex(`^/p%[1]d/` + strings.Repeat("ab", 200) + `$`),
		"repetitions":     withRegex(`^/p%[1]d/[a-z]{1,40}/[0-9a-f]{32}$`),
		"a large class":   withRegex(`^/p%[1]d/\pL{20}$`),
		"many directions": withRegex(`^/p%[1]d/(ab|cd|ef|gh|ij)?(kl|mn|op)*(q|rs|tu)+$`),
	} {
		d := readDocument("FILE", []byte(text))
		c := testkit.Value(load(d, Source{}, newFiles()))
		before := live()
		set := testkit.Value(c.PolicySet())
		outline := diff.NewOutline(nil, set)
		if took := live() - before; took > d.compiledBytes() {
			t.Errorf("%s: took %d bytes, and the bound is %d", name, took, d.compiledBytes())
		}
		runtime.KeepAlive([]any{c, set, outline})
	}
}

func TestAnyFileOfARefusedDirectoryCausesAReload(t *testing.T) { //nolint:paralleltest // sets the memory limit of the process
	dir := t.TempDir()
	first, last := filepath.Join(dir, "a.yaml"), filepath.Join(dir, "b.yaml")
	testkit.Must(t, os.WriteFile(last, []byte("name: b\nlimits: [{rate: 1/s}]\n"), 0o600))
	w := NewWatch(Source{Flags: map[string]any{policiesDirPath: dir}})
	current := testkit.Value(w.Load())

	defer debug.SetMemoryLimit(debug.SetMemoryLimit(48 << 20))
	testkit.Must(t, os.WriteFile(first, nil, 0o600))
	testkit.Must(t, os.Truncate(first, 50<<20))
	_, err := w.Reload(current)
	if faults, ok := errors.AsType[*Faults](err); !ok || len(faults.List) != 1 || faults.List[0].File != first {
		t.Errorf("got %v, want one error about %s", err, first)
	}
	if w.Changed() {
		t.Error("the refused files count as changed")
	}
	testkit.Must(t, os.WriteFile(last, []byte("name: b\n"), 0o600))
	w.Changed() // the first look at a change does not count
	if !w.Changed() {
		t.Error("a change of the file that was not decoded is missed")
	}
}

func TestOnlyAReloadRefusesAFileForItsSize(t *testing.T) { //nolint:paralleltest // sets the memory limit of the process
	file := write(t, "c.yaml", onePolicy+strings.Repeat("#"+strings.Repeat("a", 999)+"\n", 10_000))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(48 << 20))
	w := NewWatch(Source{File: file})
	current := testkit.Value(w.Load())
	for _, size := range []int64{0, 50 << 20} {
		if size > 0 {
			testkit.Must(t, os.Truncate(file, size))
		}
		if _, err := w.Reload(current); err == nil || !strings.Contains(err.Error(), "too large to reload") {
			t.Errorf("size %d: %v", size, err)
		}
		if w.Changed() {
			t.Errorf("size %d: the refused file counts as changed", size)
		}
	}
}
