package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
)

var peakKibibytes = regexp.MustCompile(`VmHWM:\s+(\d+) kB`)

func TestReloadsStayWithinTheMemoryLimit(t *testing.T) {
	t.Parallel()
	if race.Enabled {
		t.Skip("the race detector multiplies the memory")
	}
	const (
		limitMiB = 128
		valid    = "policies:\n- {name: api, limits: [{rate: 1/s}]}\n"
		refused  = "too large to reload"
	)
	dir := t.TempDir()
	file := filepath.Join(dir, "murmurate.yaml")
	testkit.Must(t, os.WriteFile(file, []byte(valid), 0o600))

	serve := exec.CommandContext(t.Context(), "murmurate", "serve", "--fresh", "--config", file, "--http", anyPort, "--gossip", anyPort, "--peer", anyPort)
	serve.Env = []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", limitMiB)}
	output := testkit.Value(serve.StdoutPipe())
	serve.Stderr = serve.Stdout
	testkit.Must(t, serve.Start())
	t.Cleanup(func() { _ = serve.Wait() }) // the context has killed it
	defer time.AfterFunc(scriptsEnd, func() { _ = serve.Process.Kill() }).Stop()
	lines := bufio.NewScanner(output)
	await := func(name, text string) {
		t.Helper()
		for lines.Scan() {
			if strings.Contains(lines.Text(), text) {
				return
			}
		}
		t.Fatalf("%s: the node did not say %q", name, text)
	}
	await("the start", "ready")

	var regexes, paths strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&regexes, "- {name: p%d, match: {path_regex: '^/[a-z]{900}$'}, limits: [{rate: 1/s}]}\n", i)
	}
	for i := range 47_000 {
		fmt.Fprintf(&paths, "    - /a%d/b/c/d/e\n", i)
	}
	for _, c := range []struct{ name, text string }{
		{"a list in brackets", valid + "x-a: [" + strings.Repeat("a,", 1<<20) + "a]\n"},
		{"JSON", `{"x-a":[` + strings.Repeat("1,", 1<<20) + "1]}"},
		{"TOML", "x-a=[" + strings.Repeat("1,", 1<<20) + "1]\n"},
		{"regular expressions", valid + regexes.String()},
		{"paths", valid + "- name: many\n  limits: [{rate: 1/s}]\n  match:\n    paths:\n" + paths.String()},
	} {
		for _, step := range [][2]string{{c.text, refused}, {valid, "configuration reloaded"}} {
			testkit.Must(t, os.WriteFile(file+".new", []byte(step[0]), 0o600))
			testkit.Must(t, os.Rename(file+".new", file))
			testkit.Must(t, serve.Process.Signal(syscall.SIGHUP))
			await(c.name, step[1])
		}
		status := testkit.Value(os.ReadFile(fmt.Sprintf("/proc/%d/status", serve.Process.Pid)))
		if peak := testkit.Value(strconv.Atoi(string(peakKibibytes.FindSubmatch(status)[1]))); peak > limitMiB<<10 {
			t.Fatalf("%s: the node took %d MiB", c.name, peak>>10)
		}
	}
}
