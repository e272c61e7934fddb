package integration

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// dataDirProblem returns the detail of a failing data_dir condition, or "".
func dataDirProblem(n *murmurate.Node) string {
	for _, c := range n.Readiness().Conditions {
		if c.Name == "data_dir" && !c.OK {
			return c.Detail
		}
	}
	return ""
}

func removeLog(dir string) error { return os.RemoveAll(filepath.Join(dir, "murmurate.wal")) }

func TestLoneNodeReportsLostData(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(dir string) error{
		"missing log": removeLog,
		"missing log of format 3": func(dir string) error {
			guard := filepath.Join(dir, "murmurate.db")
			return errors.Join(removeLog(dir), os.Remove(guard), os.Symlink("murmurate.db/migrated-to-murmurate.wal", guard))
		},
		"missing segment": func(dir string) error { return os.Remove(filepath.Join(dir, "murmurate.wal/00000001.log")) },
		"damaged segment": func(dir string) error { return os.Truncate(filepath.Join(dir, "murmurate.wal/00000001.log"), 20) },
	} {
		t.Run(name, func(t *testing.T) {
			if name == "missing log of format 3" {
				testkit.SkipOnWindows(t, "symbolic links without a privilege")
			}
			synctest.Test(t, func(t *testing.T) {
				var log testkit.Log
				c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{monthly}, Logger: slog.New(slog.NewTextHandler(&log, nil))})
				dir := t.TempDir()
				restart := func() *murmurate.Node {
					n := c.Start("n1", testcluster.NodeOptions{DataDir: dir})
					time.Sleep(5 * time.Second)
					return n.Node
				}
				n := restart()
				taker(t)(n, 6, true, 4)
				var backup bytes.Buffer
				_, err := n.Backup(t.Context(), &backup)
				testkit.Must(t, err)
				c.Stop("n1")
				testkit.Must(t, lose(dir))
				restart()
				c.Kill("n1")

				n = restart()
				if problem := dataDirProblem(n); !strings.Contains(problem, "restore a backup") || !log.Contains("the stored data is") || !n.Readiness().Ready {
					t.Errorf("readiness is %+v, and the log says %s", n.Readiness(), &log)
				}
				_, err = n.Restore(t.Context(), &backup, murmurate.RestoreOptions{})
				testkit.Must(t, err)
				taker(t)(n, 1, true, 3)
				if problem := dataDirProblem(n); problem != "" {
					t.Errorf("after the restore: %s", problem)
				}
			})
		})
	}
}

func TestLostDataCanBeAccepted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runAt(t, dir, 0, func(*testing.T, *murmurate.Node) {})
	testkit.Must(t, removeLog(dir))
	runAt(t, dir, 0, func(t *testing.T, n *murmurate.Node) {
		report := filepath.Join(dir, "murmurate.lost")
		if problem := dataDirProblem(n); !strings.Contains(problem, "delete "+report) {
			t.Errorf("the condition says %q", problem)
		}
		testkit.Must(t, os.Remove(report))
		time.Sleep(2 * time.Second)
		if problem := dataDirProblem(n); problem != "" {
			t.Errorf("after the deletion: %s", problem)
		}
	})
}

func TestDataDirectoryHasOrdinaryFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	copied := t.TempDir()
	runAt(t, dir, 0, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 6, true, 4) })
	testkit.Must(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && !e.Type().IsRegular() {
			t.Errorf("%s has type %v", path, e.Type())
		}
		return err
	}))
	testkit.Must(t, os.CopyFS(copied, os.DirFS(dir)))
	runAt(t, copied, 0, func(t *testing.T, n *murmurate.Node) { taker(t)(n, 1, true, 3) })
}

// Three nodes run with a wrong clock in between, all of them or only one.
func TestClusterChargesEachCallOnceAfterAWrongClock(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	type run struct {
		at, firstNodeOffset time.Duration
		cost, remaining     int64
	}
	const february = january + oneDay
	for name, runs := range map[string][]run{
		"all ahead":  {{0, 0, 3, 7}, {february, 0, 2, 8}, {oneDay, 0, 1, 4}, {2 * oneDay, 0, 1, 3}},
		"all behind": {{0, 0, 3, 7}, {february, 0, 2, 8}, {oneDay, 0, 1, 4}, {february + oneDay, 0, 1, 6}},
		"one behind": {{0, 0, 3, 7}, {february, 0, 2, 8}, {february + oneDay, -january, 1, 7}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			names := []string{"n1", "n2", "n3"}
			for i, r := range runs {
				testcluster.Run(t, 0, func(t *testing.T, c *testcluster.Cluster) {
					time.Sleep(r.at)
					offsets := map[string]time.Duration{"n1": r.firstNodeOffset}
					for _, name := range slices.Backward(names) {
						c.Start(name, testcluster.NodeOptions{DataDir: filepath.Join(dir, name), ClockOffset: offsets[name]})
					}
					time.Sleep(15 * time.Second)
					for key := range 20 {
						d, err := c.Node("n2").AllowN(t.Context(), "plan", fmt.Sprint(key), r.cost)
						if err != nil || d.Remaining != r.remaining {
							t.Errorf("run %d, key %d: %d left, want %d: %v", i, key, d.Remaining, r.remaining, err)
						}
					}
					for _, name := range names {
						if i%2 == 0 {
							c.Stop(name)
						} else {
							c.Kill(name)
						}
					}
				}, monthly)
			}
		})
	}
}
