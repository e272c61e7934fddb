//go:build amd64 || arm64

package integration

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/diskfault"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestFileSystemThatCannotSyncADirectory(t *testing.T) {
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "new")
		ordinary := policy.Policy{Name: "ordinary", Limits: []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: 10, Period: time.Hour}}}
		for run, refusal := range []syscall.Errno{syscall.EINVAL, syscall.ENOTSUP, syscall.ENOSYS, syscall.EBADF, syscall.EPERM} {
			diskfault.Set(func(op diskfault.Op) syscall.Errno {
				if info, err := os.Stat(op.File); err == nil && info.IsDir() {
					return refusal
				}
				return 0
			})
			var log testkit.Log
			synctest.Test(t, func(t *testing.T) {
				n := start(t, murmurate.Options{
					Alone: true, DataDir: dir, Policies: policies(t, monthly, ordinary), Logger: slog.New(slog.NewTextHandler(&log, nil)),
				})
				for _, name := range []string{monthly.Name, ordinary.Name} {
					if d, err := n.Allow(t.Context(), name, "user"); err != nil || d.Remaining != int64(9-run) {
						t.Errorf("%v: %s has %d left: %v", refusal, name, d.Remaining, err)
					}
				}
			})
			if strings.Count(log.String(), "cannot sync a directory") != 1 || log.Contains("level=ERROR") {
				t.Errorf("%v: the log says %s", refusal, &log)
			}
		}
	})
}
