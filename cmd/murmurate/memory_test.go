package main

import (
	"errors"
	"log/slog"
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// The limit is one of the process, so nothing here is parallel.
func TestLimitMemory(t *testing.T) {
	const container, own = 1 << 30, 1 << 34
	before := debug.SetMemoryLimit(own)
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
	for name, c := range map[string]struct {
		variable string // GOMEMLIMIT
		provider memlimit.Provider
		want     int64
		log      string
	}{
		"a container":         {"", memlimit.Limit(container), container * 9 / 10, "level=INFO"},
		"GOMEMLIMIT prevails": {"16GiB", memlimit.Limit(container), own, "level=INFO"},
		"an unreadable limit": {"", func() (uint64, error) { return 0, errors.New("broken") }, own, "level=WARN"},
		"no container":        {"", func() (uint64, error) { return 0, memlimit.ErrNoCgroup }, own, ""},
	} {
		t.Setenv("GOMEMLIMIT", c.variable) // which restores it
		if c.variable == "" {
			_ = os.Unsetenv("GOMEMLIMIT")
		}
		debug.SetMemoryLimit(own)
		var log strings.Builder
		limitMemory(memlimit.WithProvider(c.provider))(slog.New(slog.NewTextHandler(&log, nil)))
		if got := debug.SetMemoryLimit(-1); got != c.want || !strings.Contains(log.String(), c.log) || (c.log == "" && log.Len() > 0) {
			t.Errorf("%s: the limit is %d, want %d, and the log says %q", name, got, c.want, log.String())
		}
	}
}
