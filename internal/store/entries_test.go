package store

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// far is the end of a period that outlasts every test.
const far = int64(1) << 62

func idOf(n uint64) limiter.CounterID {
	return limiter.CounterID{Subject: limiter.Subject{Hi: n, Lo: ^n}, Tag: n * 31, Algorithm: limiter.Quota}
}

// countOf returns a write that sets the counter idOf(1).
func countOf(units int64) map[ledger.Key]ledger.Value {
	return map[ledger.Key]ledger.Value{idOf(1): {End: far, Units: units}}
}

func entriesOf(j *Journal, log slog.Handler) ledger.Directory {
	return j.Entries(ledger.DirectoryOptions{Logger: slog.New(log), Now: func() int64 { return time.Now().UnixNano() }})
}

func openEntries(t *testing.T, dir string) (store ledger.Directory, closeAll func()) {
	j := opened(t, dir)
	store = entriesOf(j, slog.DiscardHandler)
	return store, func() {
		store.Close()
		closed(t, j)
	}
}

func loadEntries(t *testing.T, store ledger.Store) (entries map[ledger.Key]ledger.Value, damaged bool) {
	entries = make(map[ledger.Key]ledger.Value)
	damaged, err := store.Load(func(e ledger.Entry) { entries[e.Key] = e.Value })
	testkit.Must(t, err)
	maps.DeleteFunc(entries, func(_ ledger.Key, v ledger.Value) bool { return !v.Exists() })
	return entries, damaged
}

func TestLoadReportsARepairUntilTheNextWrite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	closed(t, opened(t, dir))
	flip(t, filepath.Join(dir, logName, "00000001.base"), 0)
	for run, want := range []bool{true, true, false} {
		store, closeAll := openEntries(t, dir)
		if _, damaged := loadEntries(t, store); damaged != want {
			t.Errorf("run %d: damaged is %t", run, damaged)
		}
		testkit.Must(t, store.SaveState("state", map[string][]byte{"": {1}}))
		if run == 1 {
			testkit.Must(t, store.Write(countOf(1)))
		}
		closeAll()
	}
}

// Older directories have a running time in each period of the history, and in a record of its own.
func TestHistoryWithRunningTimesIsRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	period := ledger.Period{Used: 5, End: far, Future: true, Clock: 7, Successor: limiter.Window{Used: 1, End: 2}}
	record := retiredOf(idOf(1), period)
	value := record.historyValue()
	value[counterValueBytes] = 99

	j := opened(t, dir)
	testkit.Must(t, j.Bucket(historyBucket).Put(map[string][]byte{record.historyKey(): value, "uptime": make([]byte, 8)}))
	closed(t, j)

	store, closeAll := openEntries(t, dir)
	defer closeAll()
	want := period.Entry(idOf(1))
	if got, _ := loadEntries(t, store); len(got) != 1 || got[want.Key] != want.Value {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEntriesWatchTheDisk(t *testing.T) {
	testkit.SkipOnWindows(t, "the removal of open files")
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		store, closeAll := openEntries(t, dir)
		defer closeAll()
		j := store.(*entryStore).journal
		j.Bucket(Overrides).PutSoon(map[string][]byte{"a": {1}})
		time.Sleep(maintainEvery + 1)
		if len(all(t, j.Bucket(Overrides))) != 1 {
			t.Error("the backlog was not written")
		}
		testkit.Must(t, os.RemoveAll(dir))
		time.Sleep(maintainEvery)
		if j.Trouble() == nil {
			t.Error("the removal of the directory is not reported")
		}
	})
}
