package journal

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/limits/nodetable"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

func openEntries(t *testing.T, dir string) (store ledger.Directory, closeAll func()) {
	j := opened(t, dir)
	store = j.Entries(ledger.DirectoryOptions{Logger: slog.New(slog.DiscardHandler), Now: func() int64 { return time.Now().UnixNano() }})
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
			testkit.Must(t, store.Write(map[ledger.Key]ledger.Value{idOf(1): {End: far, Units: 1}}))
		}
		closeAll()
	}
}

// Counters sees a ledger's counts. Its change removes the version of that book, and nothing else.
func TestCountersOnADirectoryOfALedger(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	partition := func(key ledger.Key) int { return ring.Partition(key.Subject.Point()) }
	m := ledger.New(ledger.Options{Table: nodetable.New(limiter.TableOptions{}), Partitions: ring.Partitions, Alone: true})
	for n := range uint64(3) {
		e := ledger.Entry{Key: idOf(n), End: far, Units: int64(n), Extra: "\x01\x02\x03"}
		_, err := m.Edit(limiter.At(1), partition(e.Key), []ledger.Entry{e})
		testkit.Must(t, err)
	}
	want := m.TakeBatch()
	store, closeAll := openEntries(t, dir)
	testkit.Must(t, store.Write(want))
	closeAll()

	var log testkit.Log
	j := opened(t, dir)
	c, err := j.Counters(slog.New(slog.NewTextHandler(&log, nil)), 0, onePart)
	testkit.Must(t, err)
	if c.Len() != 2 || c.Counted(idOf(2)).Used != 2 || log.String() != "" {
		t.Errorf("%d counters, %+v; the log says %s", c.Len(), c.Counted(idOf(2)), &log)
	}
	mustKeep(t, c.Keep(idOf(1), limiter.Window{Used: 7, End: far}, 10))
	closeCounters(t, j, c)

	want[idOf(1)] = ledger.Value{End: far, Units: 7}
	maps.DeleteFunc(want, func(key ledger.Key, _ ledger.Value) bool {
		return ledger.IsVersion(key) && partition(key) == partition(idOf(1))
	})
	store, closeAll = openEntries(t, dir)
	defer closeAll()
	if got, _ := loadEntries(t, store); len(got) != 5 || !maps.Equal(got, want) {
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
		time.Sleep(sweepEvery + 1)
		if len(all(t, j.Bucket(Overrides))) != 1 {
			t.Error("the backlog was not written")
		}
		testkit.Must(t, os.RemoveAll(dir))
		time.Sleep(sweepEvery)
		if j.Trouble() == nil {
			t.Error("the removal of the directory is not reported")
		}
	})
}
