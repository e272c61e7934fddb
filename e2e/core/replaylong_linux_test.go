package core

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/cli/accesslog/accesslogtest"
)

const (
	// No counter of this limit expires during the log's day, which is the worst case for memory.
	replayDaily = `policies: [{name: daily, limits: [{algorithm: fixed_window, rate: 20/day}]}]`
	// Most clients are denied, and each of those takes more memory.
	replayStrict = `policies: [{name: strict, limits: [{algorithm: fixed_window, rate: 1/day}]}]`
	replayMixed  = `
policies:
  - {name: site, limits: [{algorithm: token_bucket, rate: 10/s, burst: 20}]}
  - {name: api, match: {path: /api/**}, limits: [{algorithm: sliding_window, rate: 10/hour}]}
  - {name: login, match: {path: /login}, shadow: true, limits: [{algorithm: sliding_window, rate: 5/15min}]}`
)

// dayOfTraffic is one day of requests. Half come from all addresses in turn, and the rest
// mostly from a few of them.
type dayOfTraffic struct {
	format           accesslogtest.Format
	lines, addresses int
	shuffled         bool
}

// write returns how many requests exceed 20 for their address. It keeps no line in memory,
// because a child's peak memory on Linux is at least that of its parent.
func (g dayOfTraffic) write(t *testing.T, path string) (denied int) {
	t.Helper()
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	w := bufio.NewWriterSize(file, 1<<20)
	rng := rand.New(rand.NewPCG(20, 3))
	busy := rand.NewZipf(rng, 1.1, 10, uint64(g.addresses-1))
	requests := make([]uint8, g.addresses)
	day := time.Date(2025, 3, 3, 0, 0, 0, 0, time.UTC)
	r := accesslog.Record{Method: "GET", Host: "example.com", Status: 200, Duration: 12 * time.Millisecond, Headers: []accesslog.Field{
		{Name: "User-Agent", Value: "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/120.0.0.0 Safari/537.36"},
	}}
	for line := range g.lines {
		i := line
		if g.shuffled {
			i = line * 1_854_101 % g.lines // a permutation, as the factor shares no divisor with lines
		}
		host := i / 2 % g.addresses
		if i%2 == 1 {
			host = int(busy.Uint64())
		}
		if requests[host] == 20 {
			denied++
		} else {
			requests[host]++
		}
		r.Time = day.Add(24 * time.Hour / time.Duration(g.lines) * time.Duration(i))
		r.Addr = netip.AddrFrom4([4]byte{10, byte(host >> 16), byte(host >> 8), byte(host)})
		r.Target = fmt.Sprintf([]string{"/api/items/%d", "/api/search?q=%d", "/static/%d.css", "/login?next=%d"}[rng.IntN(4)], rng.IntN(100_000))
		fmt.Fprintln(w, g.format.Line(&r))
	}
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	return denied
}

// TestLongReplay prints the time and memory of replays. It fails on a wrong count, and on
// more than 300 MB; times depend on the machine.
func TestLongReplay(t *testing.T) {
	harness.Long(t)
	selected := harness.NewRows(t)
	for _, format := range accesslogtest.Formats {
		if format.Name != "combined" && format.Name != "nginx-json" {
			continue
		}
		for _, order := range []string{"ordered", "shuffled"} {
			for _, addresses := range []int{100_000, 1_000_000, 2_000_000} {
				selected.Run(fmt.Sprintf("%s-%s-%dk", format.Name, order, addresses/1000), func(t *testing.T) {
					measureReplays(t, dayOfTraffic{format: format, addresses: addresses, shuffled: order == "shuffled"})
				})
			}
		}
	}
}

func measureReplays(t *testing.T, g dayOfTraffic) {
	dir := t.TempDir()
	for name, content := range map[string]string{"daily.yaml": replayDaily, "strict.yaml": replayStrict, "mixed.yaml": replayMixed} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	measure := func(flags ...string) replayTotals {
		totals, megabytes := measureReplay(t, dir, flags...)
		if megabytes > 300 {
			t.Errorf("the replay took %d MB, want at most 300", megabytes)
		}
		return totals
	}
	for _, g.lines = range []int{500_000, 5_000_000} {
		denied := g.write(t, filepath.Join(dir, "access.log"))
		got := measure("--config", "daily.yaml")
		if want := (replayTotals{g.lines, g.lines - denied, denied, 0, got.Clients}); got != want || got.Clients < min(g.addresses, g.lines/2) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	if g.shuffled && g.addresses == 1_000_000 {
		measure("--config", "strict.yaml")
		measure("--config", "mixed.yaml", "--against", "daily.yaml", "--html", "report.html")
	}
}

type replayTotals struct{ Requests, Admitted, Denied, Skipped, Clients int }

func measureReplay(t *testing.T, dir string, flags ...string) (totals replayTotals, megabytes int64) {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), harness.Program(t), append([]string{"replay", "access.log", "-o", "json"}, flags...)...)
	cmd.Dir = dir
	cmd.Stderr = &stderr
	began := time.Now()
	out, err := cmd.Output()
	took := time.Since(began)
	if err != nil {
		t.Fatalf("%v: %s", err, &stderr)
	}
	if err := json.Unmarshal(out, &totals); err != nil {
		t.Fatal(err)
	}
	megabytes = int64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) * 1024 / 1e6 //nolint:unconvert // 32 bits on some processors
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	t.Logf("%7d lines %7d clients: %5.1f s, %5.1f s of CPU, %.2f µs of CPU a line, %3d MB  %s", totals.Requests, totals.Clients,
		took.Seconds(), cpu.Seconds(), cpu.Seconds()*1e6/float64(totals.Requests), megabytes, strings.Join(flags, " "))
	return totals, megabytes
}
