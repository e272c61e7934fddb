package store

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// The removal of the directory is noticed while the process runs, and logged once a minute.
func TestRemovedDirectoryIsReported(t *testing.T) {
	testkit.SkipOnWindows(t, "the removal of open files")
	t.Parallel()
	for what, take := range map[string]func(dir string) error{
		"removed": os.RemoveAll,
		"replaced": func(dir string) error {
			file := filepath.Join(dir, logName)
			if err := os.Rename(file, file+".old"); err != nil {
				return err
			}
			return os.WriteFile(file, nil, 0o600)
		},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "data")
			synctest.Test(t, func(t *testing.T) {
				j, err := Open(dir, nil)
				if err != nil {
					t.Fatal(err)
				}
				var log testkit.Log
				store := entriesOf(j, slog.NewTextHandler(&log, nil))
				after := func(pause time.Duration, lines int) {
					t.Helper()
					synctest.Sleep(pause)
					err := j.Trouble()
					if got := strings.Count(log.String(), "level=ERROR"); got != lines || (err != nil) != (lines > 0) {
						t.Errorf("%d lines, want %d; trouble %v", got, lines, err)
					}
				}
				after(2*maintainEvery+1, 0)
				if err := take(dir); err != nil {
					t.Fatal(err)
				}
				after(maintainEvery, 1)
				after(troubleLogInterval-2*maintainEvery, 1)
				after(3*maintainEvery, 2)
				if !strings.Contains(log.String(), "was "+what) || !strings.Contains(log.String(), dir) {
					t.Errorf("the log says %s", &log)
				}
				store.Close()
				closed(t, j)
			})
		})
	}
}

// Trouble reports failed writes until one succeeds.
func TestTroubleReportsFailedWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		j, err := Open(t.TempDir(), nil)
		if err != nil {
			t.Fatal(err)
		}
		var log testkit.Log
		store := entriesOf(j, slog.NewTextHandler(&log, nil))
		empty := map[string][]byte{"": {1}} // which the log refuses
		for range 3 {
			if err := j.Bucket(Overrides).Put(empty); err == nil || j.Trouble() == nil {
				t.Errorf("%v, trouble %v", err, j.Trouble())
			}
			time.Sleep(maintainEvery)
		}
		testkit.Must(t, store.Write(countOf(1)))
		if err := j.Trouble(); err != nil {
			t.Errorf("after a write: %v", err)
		}
		store.Close()
		closed(t, j)
		if got := strings.Count(log.String(), "the last write"); got != 1 {
			t.Errorf("%d lines, want 1: %s", got, &log)
		}
	})
}
