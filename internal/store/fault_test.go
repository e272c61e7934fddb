//go:build linux && (amd64 || arm64)

package store

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/internal/store/boltfile/bolttest"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/diskfault"
)

// Every write, sync, truncation, link and rename fails in turn: once, three calls in a row,
// and for good. Before every call, each directory that a kill or a power loss could leave must
// hold all that was acknowledged. That includes a migration and a compaction.
func TestFailureAtEverySystemCall(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		checked := make(map[string]bool)
		for _, start := range []string{"nothing", "log", "damaged log", "old file", "damaged old file", "log with a link"} {
			clean := runWithFaults(t, start, 0, 0, checked)
			if clean.kinds["write"] == 0 || clean.kinds["sync"] == 0 || clean.kinds["rename"] == 0 {
				t.Fatal("system calls were not intercepted")
			}
			for first := range clean.calls {
				for _, length := range []int{1, 3, math.MaxInt32} {
					runWithFaults(t, start, first, length, checked)
				}
			}
			t.Logf("%s: %d calls %v; %d crashes checked so far", start, clean.calls, clean.kinds, len(checked))
		}
	})
}

// The recorded directory of each release opens whole after a crash before any system call.
func TestCrashWhileMigratingAReleasedDirectory(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		for _, commit := range []string{"475bc80", "069f779", "0464bef"} {
			runWithFaults(t, "release "+commit, 0, 0, make(map[string]bool))
		}
	})
}

// faultRun is one life of a journal in which calls [first, first+length) fail.
type faultRun struct {
	t             *testing.T
	name, start   string
	dir           string
	first, length int
	// released has the records of a recorded directory.
	released changes

	mu      sync.Mutex
	calls   int
	pages   int // whole pages that were written in a row
	kinds   map[string]int
	power   *powerModel
	crashes []crash
	acknowledged
}

type acknowledged struct {
	records map[string][]byte
	used    int64
}

// crash is what a crash leaves, and what must be in it.
type crash struct {
	image
	before int // the number of the next call
	acknowledged
}

func runWithFaults(t *testing.T, start string, first, length int, checked map[string]bool) *faultRun {
	r := &faultRun{
		t: t, name: fmt.Sprintf("%s, %d failures from call %d", start, length, first), start: start,
		dir: t.TempDir(), first: first, length: length,
		kinds: make(map[string]int), acknowledged: acknowledged{records: make(map[string][]byte)},
	}
	r.prepare()
	r.power = newPowerModel(r.dir)
	defer r.power.close()
	diskfault.Set(r.intercept)
	r.work("new", 2)
	diskfault.Set(nil)
	r.mu.Lock() // the race detector cannot see that the kernel has waited for intercept
	r.noteCrashes()
	r.mu.Unlock()
	for _, c := range r.crashes {
		if id := fmt.Sprint(c.digest(), len(c.records), c.used); !checked[id] {
			checked[id] = true
			r.checkCrash(c)
		}
	}
	got := r.open(r.dir, "a restart", r.acknowledged)
	if recovered := first+length < r.calls; recovered && (!equal(got.records, r.records) || got.used != r.used) {
		t.Errorf("%s: refused writes are on disk: %d records and %d used, want %d and %d", r.name, len(got.records), got.used, len(r.records), r.used)
	}
	return r
}

// prepare fills the directory as r.start says.
func (r *faultRun) prepare() {
	path := filepath.Join(r.dir, oldName)
	switch {
	case strings.HasPrefix(r.start, "release "):
		r.unpackRelease(strings.TrimPrefix(r.start, "release "))
	case strings.Contains(r.start, "log"):
		r.work("old", 1)
	case strings.Contains(r.start, "old file"):
		r.records["old"] = []byte{1}
		r.used = 1
		bolttest.Put(r.t, path, string(Overrides), r.records)
		bolttest.Put(r.t, path, string(counterBucket), map[string][]byte{counterKey(idOf(1)): (&counter{end: far, mark: 1}).value()})
	}
	switch r.start {
	case "log with a link", "release 0464bef":
		testkit.Must(r.t, os.RemoveAll(path))
		testkit.Must(r.t, os.Symlink(guardTarget, path))
	case "damaged log":
		flip(r.t, filepath.Join(r.dir, logName, "00000002.base"), 0) // the record with the format
	case "damaged old file":
		flip(r.t, path, 16, 4096+16) // both meta pages
	}
}

// unpackRelease fills the directory with a release's recording, and notes its records.
func (r *faultRun) unpackRelease(commit string) {
	archive, err := zip.OpenReader("../../compat/testdata/" + commit + "/data.zip")
	testkit.Must(r.t, err)
	defer archive.Close()
	node, err := fs.Sub(archive, "n1")
	testkit.Must(r.t, err)
	reference := r.t.TempDir()
	testkit.Must(r.t, errors.Join(os.CopyFS(r.dir, node), os.CopyFS(reference, node)))
	j := opened(r.t, reference)
	r.released = make(changes)
	for _, name := range []Bucket{counterBucket, Overrides, Placement} {
		r.released[name] = all(r.t, j.Bucket(name))
		if len(r.released[name]) == 0 {
			r.t.Fatalf("the recording of %s has no %s", commit, name)
		}
	}
	maps.Copy(r.records, r.released[Overrides])
}

// work uses the journal as a node does, and notes what is acknowledged.
func (r *faultRun) work(prefix string, rounds int) {
	j, err := Open(r.dir, nil)
	if err != nil {
		return
	}
	defer j.Close()
	store := entriesOf(j, slog.DiscardHandler)
	defer store.Close()
	for round := range rounds {
		value := bytes.Repeat([]byte{1}, 1+round*33_000) // the second round extends the segment
		records := map[string][]byte{fmt.Sprint(prefix, round): value, fmt.Sprint(prefix, round, twin): value}
		if j.Bucket(Overrides).Put(records) == nil {
			r.acknowledge(func() { maps.Copy(r.records, records) })
		}
		if store.Write(countOf(r.used+1)) == nil {
			r.acknowledge(func() { r.used++ })
		}
		if round == 0 {
			j.log.Compact(nil)
		}
	}
}

// twin ends the key of a record that is written together with another.
const twin = "-twin"

func (r *faultRun) acknowledge(note func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	note()
}

func (r *faultRun) intercept(op diskfault.Op) syscall.Errno {
	r.mu.Lock()
	defer r.mu.Unlock()
	page := op.Kind == "write" && op.Len == 4096
	r.pages++
	if !page {
		r.pages = 0
	} else if r.pages > 2 { // further pages of zeros add no case
		r.power.apply(op, false)
		return 0
	}
	if r.calls >= r.first { // the run without failures has checked the earlier ones
		r.noteCrashes()
	}
	fails := r.calls >= r.first && r.calls < r.first+r.length
	r.calls++
	r.kinds[op.Kind]++
	r.power.apply(op, fails)
	if fails {
		r.pages = 0
		return syscall.EIO
	}
	return 0
}

func (r *faultRun) noteCrashes() {
	for _, image := range r.power.images() {
		r.crashes = append(r.crashes, crash{image, r.calls, acknowledged{maps.Clone(r.records), r.used}})
	}
}

func (r *faultRun) checkCrash(c crash) {
	dir := r.t.TempDir()
	event := fmt.Sprint("a crash before call ", c.before)
	defer os.RemoveAll(dir)
	c.create(r.t, dir)
	if there, err := exists(filepath.Join(dir, oldName)); !there && err == nil && c.used > 0 {
		r.t.Errorf("%s: after %s, an earlier release would start without counts", r.name, event)
	}
	r.open(dir, event, c.acknowledged)
}

// open returns what a directory has, and checks that it includes want.
func (r *faultRun) open(dir, event string, want acknowledged) acknowledged {
	j, log := openLogging(r.t, dir)
	defer closed(r.t, j)
	if strings.Contains(log, "level=ERROR") && !strings.Contains(r.start, "damaged") {
		r.t.Errorf("%s: %s causes damage: %s", r.name, event, log)
	}
	for name, records := range r.released {
		found := all(r.t, j.Bucket(name))
		maps.DeleteFunc(found, func(key string, _ []byte) bool { return records[key] == nil })
		if !equal(found, records) {
			r.t.Errorf("%s: %s loses records of %s", r.name, event, name)
		}
	}
	count, _ := decodeValue(all(r.t, j.Bucket(counterBucket))[counterKey(idOf(1))])
	got := acknowledged{all(r.t, j.Bucket(Overrides)), count.Units}
	for key, value := range want.records {
		if !bytes.Equal(got.records[key], value) {
			r.t.Errorf("%s: %s loses record %s", r.name, event, key)
		}
	}
	for _, key := range []string{"new0", "new1"} {
		if !bytes.Equal(got.records[key], got.records[key+twin]) {
			r.t.Errorf("%s: %s leaves half of the commit of %s", r.name, event, key)
		}
	}
	if got.used < want.used {
		r.t.Errorf("%s: %s loses counts: %d of %d are left", r.name, event, got.used, want.used)
	}
	return got
}
