package server

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"testing"
)

// followed is a server whose configuration a test reloads itself.
func followed(t *testing.T, text string) (f *reloader, log *strings.Builder, put func(string)) {
	t.Helper()
	o := testOptions(t, text)
	put = func(text string) {
		if err := os.WriteFile(o.File, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f, err := start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	close(f.reloaderDone)
	t.Cleanup(func() { f.Close() })
	log = new(strings.Builder)
	f.log = newLogger(log, f.cfg.Log, &f.level) // from here on only reloads use it
	return f, log, put
}

// metricsOf are the lines of /metrics about the configuration.
func metricsOf(d *Server) (ok, success string) {
	w := httptest.NewRecorder()
	d.metrics.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for line := range strings.Lines(w.Body.String()) {
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), " "); name {
		case "murmurate_config_last_reload_successful":
			ok = value
		case "murmurate_config_last_reload_success_timestamp_seconds":
			success = value
		}
	}
	return ok, success
}

func TestFaultsOfAReloadAreLoggedOnce(t *testing.T) {
	t.Parallel()
	f, log, put := followed(t, "policies: [{name: p, key: [global], limits: [{algorithm: token_bucket, rate: 5/s}]}]\n")
	const broken, other = "nodes: {}\nhttpx: {}\n", "nodes: {}\n"
	initial := f.node.Policies()
	_, began := metricsOf(f.Server)
	for i, step := range []struct {
		text   string
		faults int // lines logged for them, in all
	}{{broken, 2}, {broken, 2}, {other, 3}, {broken, 5}} {
		put(step.text)
		f.reload("test")
		if got := strings.Count(log.String(), "configuration error"); got != step.faults {
			t.Errorf("step %d: %d faults logged, want %d", i, got, step.faults)
		}
		if got := strings.Count(log.String(), "configuration not reloaded"); got != i+1 {
			t.Errorf("step %d: %d times not reloaded", i, got)
		}
		if ok, success := metricsOf(f.Server); ok != "0" || success != began {
			t.Errorf("step %d: metrics %s and %s, want 0 and %s", i, ok, success, began)
		}
		if r := f.Readiness(); !r.Ready || !strings.Contains(f.reloads.condition().Detail, `murmurate.yaml:1: nodes: `) {
			t.Errorf("step %d: %+v", i, r)
		}
		if f.node.Policies() != initial {
			t.Errorf("step %d: the policies changed", i)
		}
	}
	put("log: {level: warn}\npolicies: [{name: q, key: [ip], limits: [{algorithm: token_bucket, rate: 5/s}]}]\n")
	f.reload("test")
	if ok, success := metricsOf(f.Server); ok != "1" || success == began {
		t.Errorf("mended: metrics %s and %s, began %s", ok, success, began)
	}
	if c := f.reloads.condition(); !c.OK || c.Detail != "" {
		t.Errorf("mended: %+v", c)
	}
	if names := f.node.Policies().Names(); len(names) != 1 || names[0] != "q" || f.level.Level() != slog.LevelWarn {
		t.Errorf("in force: %q, level %v", names, f.level.Level())
	}
	if !strings.Contains(log.String(), "line=2 setting=policies[0].key") {
		t.Errorf("no warning about the key in %s", log)
	}
}

func TestServerKeepsOneCopyOfItsOverrides(t *testing.T) { //nolint:paralleltest // measures the heap of the process
	const overrides, bytesEach = 5000, 600
	const plain = "policies:\n- name: api\n  key: [header:X-Api-Key]\n  limits: [{algorithm: token_bucket, rate: 10/s}]\n"
	var large strings.Builder
	large.WriteString(plain + "  overrides:\n")
	for i := range overrides {
		fmt.Fprintf(&large, "  - {key: k%d, limits: [{algorithm: token_bucket, rate: %[1]d/s}]}\n", i+1)
	}
	f, _, put := followed(t, large.String())
	heap := func() int64 {
		runtime.GC()
		runtime.GC() // empties the pools
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	heapWith := func(text string) int64 {
		put(text)
		if err := f.reload("test"); err != nil {
			t.Fatal(err)
		}
		return heap()
	}
	started := heap()
	reloaded := heapWith(large.String())
	without := heapWith(plain)
	runtime.KeepAlive(f)
	// If the first configuration stayed in memory, removing its overrides would free nothing.
	for when, size := range map[string]int64{"the start": started, "a reload": reloaded} {
		if freed := (size - without) / overrides; freed < bytesEach/3 || freed > bytesEach {
			t.Errorf("removing the overrides of %s freed %d bytes each, want %d to %d", when, freed, bytesEach/3, bytesEach)
		}
	}
	if len(f.cfg.Policies) > 0 {
		t.Error("the server keeps the policies of its first file")
	}
}
