package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/murmurate/murmurate/internal/testkit"

	"go.etcd.io/bbolt"

	"github.com/murmurate/murmurate/internal/store/boltfile"
	"github.com/murmurate/murmurate/internal/store/boltfile/bolttest"
)

// flip changes one bit at each offset of a file, and returns the new content.
func flip(t *testing.T, path string, offsets ...int) []byte {
	t.Helper()
	file, err := os.ReadFile(path)
	testkit.Must(t, err)
	for _, at := range offsets {
		file[at] ^= 1
	}
	testkit.Must(t, os.WriteFile(path, file, 0o600))
	return file
}

func TestMigrationKeepsEveryBucket(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	want := map[Bucket]map[string][]byte{
		Overrides: {"a": []byte("1"), "empty": {}},
		"custom":  {"a": bytes.Repeat([]byte("large"), 100_000)},
	}
	for name, records := range want {
		bolttest.Put(t, filepath.Join(dir, oldName), string(name), records)
	}
	j, log := openLogging(t, dir)
	if !strings.Contains(log, "migrated") || strings.Contains(log, "ERROR") {
		t.Errorf("the log says %s", log)
	}
	closed(t, j)
	j = openedIntact(t, dir)
	for name, records := range want {
		if got := all(t, j.Bucket(name)); !equal(got, records) {
			t.Errorf("%s has %d records, or other ones", name, len(got))
		}
	}
	if left, _ := os.ReadDir(dir); len(left) != 3 {
		t.Errorf("the directory has %v, want the log, the lock and the guard", left)
	}
}

// If the guard is lost, an earlier release may then make a new file.
func TestALogIsNeverReplacedByAFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old := filepath.Join(dir, oldName)
	j, _ := openLogging(t, dir)
	closed(t, j)
	testkit.Must(t, os.Remove(old))
	j, _ = openLogging(t, dir)
	closed(t, j)
	if found, _ := examineOldFile(old); found != currentGuard {
		t.Error("the guard was not restored")
	}
	testkit.Must(t, os.Remove(old))
	bolttest.Put(t, old, string(Overrides), map[string][]byte{"a": {1}})
	if _, err := Open(dir, nil); err == nil || !strings.Contains(err.Error(), "move the one with outdated counts") {
		t.Errorf("Open: %v", err)
	}
}

func TestFileOfARunningReleaseIsNotMigrated(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	db, err := bbolt.Open(filepath.Join(dir, oldName), 0o600, nil)
	testkit.Must(t, err)
	defer db.Close()
	synctest.Test(t, func(t *testing.T) {
		if _, err := Open(dir, nil); !errors.Is(err, ErrLocked) {
			t.Errorf("Open: %v", err)
		}
	})
}

func TestDamagedFileIsMigratedAndKept(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, oldName)
	records := map[string][]byte{"a": {1}}
	bolttest.Put(t, path, string(Overrides), records)
	damaged := flip(t, path, 16, 4096+16)
	j, log := openLogging(t, dir)
	if got := all(t, j.Bucket(Overrides)); !equal(got, records) || !strings.Contains(log, "the data file is damaged") {
		t.Errorf("records %q; the log says %s", got, log)
	}
	asides, _ := filepath.Glob(path + ".damaged-*")
	if len(asides) != 1 {
		t.Fatalf("set aside: %q", asides)
	}
	if kept, err := os.ReadFile(asides[0]); err != nil || !bytes.Equal(kept, damaged) {
		t.Errorf("what was set aside is not what was there: %v", err)
	}
}

func TestLogSaysWhenNothingWasRecovered(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{"": "the file is empty", strings.Repeat("x", 1<<16): "invalid file header"} {
		dir := t.TempDir()
		testkit.Must(t, os.WriteFile(filepath.Join(dir, oldName), []byte(content), 0o600))
		if _, log := openLogging(t, dir); !strings.Contains(log, "nothing was recovered") || !strings.Contains(log, `damage="`+want+`"`) {
			t.Errorf("want %q, got %s", want, log)
		}
	}
}

// Earlier releases must find no damage, which they would repair, and then fail to open the file.
func TestGuardStopsEarlierReleases(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	closed(t, opened(t, dir))
	f, err := os.Open(filepath.Join(dir, oldName))
	testkit.Must(t, err)
	defer f.Close()
	_, damage := boltfile.Read(f)
	testkit.Must(t, damage)
	db, err := bbolt.Open(f.Name(), 0o600, &bbolt.Options{ReadOnly: true})
	testkit.Must(t, err)
	testkit.Must(t, db.Close())

	testkit.SkipOnWindows(t, "the removal of open files") // the panic leaves the file open
	debug.SetPanicOnFault(true)                           // for this goroutine
	defer func() {
		if recover() == nil {
			t.Error("bbolt has opened the guard for writing")
		}
	}()
	bbolt.Open(f.Name(), 0o600, &bbolt.Options{NoFreelistSync: true})
}

func TestSpoiledGuardIsReplaced(t *testing.T) {
	t.Parallel()
	for _, content := range [][]byte{nil, boltfile.Guard()[1:], make([]byte, boltfile.GuardBytes), []byte(guardTarget)} {
		dir := t.TempDir()
		old := filepath.Join(dir, oldName)
		j := opened(t, dir)
		put(t, j.Bucket(Overrides), map[string][]byte{"a": {1}})
		closed(t, j)
		testkit.Must(t, os.WriteFile(old, content, 0o600))
		records := all(t, openedIntact(t, dir).Bucket(Overrides))
		if found, _ := examineOldFile(old); found != currentGuard || len(records) != 1 {
			t.Errorf("a guard of %d bytes: state %d, %d records", len(content), found, len(records))
		}
	}
}

// An earlier release may have used its file after a migration that was interrupted.
func TestUnfinishedMigrationBeginsAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.Must(t, createDraft(filepath.Join(dir, logName), changes{Overrides: {"outdated": {1}}}))
	testkit.Must(t, os.WriteFile(filepath.Join(dir, logName, unfinishedName), nil, 0o600))
	want := map[string][]byte{"current": {2}}
	bolttest.Put(t, filepath.Join(dir, oldName), string(Overrides), want)
	if got := all(t, opened(t, dir).Bucket(Overrides)); !equal(got, want) {
		t.Errorf("got %q", got)
	}
}
