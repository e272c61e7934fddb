package core

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/cli/accesslog/accesslogtest"
)

// TestLongSuggest prints the time and memory of suggestions, and replays each. It fails if the
// replay denies other requests, and on more than 300 MB; times depend on the machine.
func TestLongSuggest(t *testing.T) {
	harness.Long(t)
	combined := accesslogtest.Formats[slices.IndexFunc(accesslogtest.Formats, func(f accesslogtest.Format) bool { return f.Name == "combined" })]
	for _, lines := range []int{500_000, 5_000_000} {
		t.Run(fmt.Sprint(lines), func(t *testing.T) {
			dir := t.TempDir()
			dayOfTraffic{format: combined, lines: lines, addresses: lines / 5, shuffled: true}.write(t, filepath.Join(dir, "access.log"))
			measureSuggestion(t, dir, "--per-route=false")
			measureSuggestion(t, dir, "--per-route")
		})
	}
}

func measureSuggestion(t *testing.T, dir, flag string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), harness.Program(t), "suggest", "access.log", "--headroom", "0", "-o", "json", flag)
	cmd.Dir = dir
	cmd.Stderr = t.Output()
	began := time.Now()
	out, err := cmd.Output()
	took := time.Since(began)
	if err != nil {
		t.Fatal(err)
	}
	var got struct {
		Config  string
		Clients int
		Denied  struct{ Clients, Requests int }
	}
	if err := json.Unmarshal(out, &got); err != nil {
		t.Fatal(err)
	}
	megabytes := int64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) * 1024 / 1e6 //nolint:unconvert // 32 bits on some processors
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	t.Logf("suggest %s: %.1f s, %.1f s of CPU, %d MB; denies %d of %d clients", flag, took.Seconds(), cpu.Seconds(), megabytes, got.Denied.Clients, got.Clients)
	if megabytes > 300 || got.Denied.Clients > got.Clients/100 {
		t.Error("want at most 300 MB and 1% of the clients")
	}
	if err := os.WriteFile(filepath.Join(dir, "suggested.yaml"), []byte(got.Config), 0o600); err != nil {
		t.Fatal(err)
	}
	if replayed, _ := measureReplay(t, dir, "--config", "suggested.yaml"); replayed.Denied != got.Denied.Requests {
		t.Errorf("the replay denied %d requests\n%s", replayed.Denied, got.Config)
	}
}
