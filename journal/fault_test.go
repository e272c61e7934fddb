//go:build linux && (amd64 || arm64)

package journal

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/diskfault"
	"github.com/murmurate/murmurate/internal/fulltest"
	"github.com/murmurate/murmurate/limiter"
)

// Every write, sync, truncation, link and rename fails in turn: once, three
// calls in a row, and for good. Before every call, each file that a kill or a
// power loss could leave must hold all that was acknowledged.
func TestFailureAtEverySystemCall(t *testing.T) {
	fulltest.Only(t)
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		for _, start := range []string{"new", "intact", "damaged"} {
			clean := runWithFaults(t, start, 0, 0)
			t.Logf("%s file: %d calls: %v", start, clean.calls, clean.kinds)
			if clean.kinds["write"] == 0 || clean.kinds["sync"] == 0 || start == "damaged" && clean.kinds["rename"] == 0 {
				t.Fatal("system calls were not intercepted")
			}
			for first := range clean.calls {
				for _, length := range []int{1, 3, math.MaxInt32} {
					runWithFaults(t, start, first, length)
				}
			}
		}
	})
}

// faultRun is one life of a journal in which calls [first, first+length) fail.
type faultRun struct {
	t             *testing.T
	name          string
	dir, scratch  string
	first, length int
	damaged       []byte // the file at the start, if it was

	mu      sync.Mutex
	calls   int
	kinds   map[string]int
	power   *powerModel
	checked map[string]bool   // images, since the last acknowledgement
	records map[string][]byte // acknowledged
	used    int64             // acknowledged
}

func runWithFaults(t *testing.T, start string, first, length int) *faultRun {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	r := &faultRun{
		t: t, name: fmt.Sprintf("%s file, %d failures from call %d", start, length, first),
		dir: dir, scratch: filepath.Join(t.TempDir(), "image"), first: first, length: length,
		kinds: make(map[string]int), checked: make(map[string]bool), records: make(map[string][]byte),
	}
	if start != "new" {
		r.work("old", 1)
	}
	if start == "damaged" {
		r.damaged = damageHeads(t, dir)
	}
	r.power = newPowerModel(dir)
	defer r.power.close()
	diskfault.Set(r.intercept)
	r.work("new", 2)
	diskfault.Set(nil)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.checkImages()

	j, c := openCounters(t, dir)
	defer closeCounters(t, j, c)
	got, used := all(t, j.Bucket(Overrides)), onDisk(t, j, idOf(1)).mark
	r.checkHolds("a restart", got, used)
	if recovered := first+length < r.calls; recovered && (!equal(got, r.records) || used != r.used) {
		t.Errorf("%s: refused writes are in the file: %d records and %d used, want %d and %d", r.name, len(got), used, len(r.records), r.used)
	}
	return r
}

// work uses the journal as a node does, and notes what is acknowledged.
func (r *faultRun) work(prefix string, rounds int) {
	j, err := Open(r.dir, nil)
	if err != nil {
		return
	}
	defer j.Close()
	c, err := j.Counters(slog.New(slog.DiscardHandler), 0, onePart)
	if err != nil {
		return
	}
	defer c.Close()
	for round := range rounds {
		records := map[string][]byte{fmt.Sprint(prefix, round): bytes.Repeat([]byte{1}, 1+round*8*pageBytes)} // grows the file
		if j.Bucket(Overrides).Put(records) == nil {
			r.acknowledge(func() { maps.Copy(r.records, records) })
		}
		if kept := c.Keep(idOf(1), limiter.Window{Used: r.used + 1, End: far}, 10); kept == nil || kept(time.Minute) == nil {
			r.acknowledge(func() { r.used++ })
		} else if kept := c.Lower(idOf(1), func() limiter.Window { return limiter.Window{Used: r.used, End: far} }, 10); kept != nil {
			kept(time.Minute)
		}
	}
}

func (r *faultRun) acknowledge(note func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	note()
	clear(r.checked)
}

func (r *faultRun) intercept(op diskfault.Op) syscall.Errno {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.calls >= r.first { // the run without failures has checked the earlier ones
		r.checkImages()
	}
	fails := r.calls >= r.first && r.calls < r.first+r.length
	r.calls++
	r.kinds[op.Kind]++
	r.power.apply(op, fails)
	if fails {
		return syscall.EIO
	}
	return 0
}

func (r *faultRun) checkImages() {
	for _, image := range r.power.images() {
		if r.checked[string(image)] {
			continue
		}
		r.checked[string(image)] = true
		os.Remove(r.scratch)
		if err := os.WriteFile(r.scratch, image, 0o600); err != nil {
			r.t.Error(err)
		}
		crash := fmt.Sprint("a crash before call ", r.calls)
		whole, damage := read(r.scratch)
		if damage != nil && image != nil && !bytes.Equal(image, r.damaged) {
			r.t.Errorf("%s: %s damages the file: %v", r.name, crash, damage)
		}
		key := counterKey(idOf(1))
		stored, _ := decodeCounter(key, whole[string(counterBucket)][key])
		r.checkHolds(crash, whole[string(Overrides)], stored.mark)
	}
}

func (r *faultRun) checkHolds(event string, records map[string][]byte, used int64) {
	for key, value := range r.records {
		if !bytes.Equal(records[key], value) {
			r.t.Errorf("%s: %s loses record %s", r.name, event, key)
		}
	}
	if used < r.used {
		r.t.Errorf("%s: %s loses counts: %d of %d are left", r.name, event, used, r.used)
	}
}

// damageHeads breaks both meta pages of the data file and returns its content.
func damageHeads(t *testing.T, dir string) []byte {
	path := filepath.Join(dir, fileName)
	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	file[headerBytes] ^= 1
	file[pageBytes+headerBytes] ^= 1
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// A reset or a refund whose write failed reaches the disk once it recovers.
func TestFailedLoweringIsRetried(t *testing.T) {
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			j, c := openCounters(t, t.TempDir())
			defer closeCounters(t, j, c)
			mustKeep(t, c.Keep(idOf(1), limiter.Window{Used: 5, End: far}, 10))
			diskfault.Set(func(diskfault.Op) syscall.Errno { return syscall.ENOSPC })
			if c.Lower(idOf(1), func() limiter.Window { return limiter.Window{} }, 10)(time.Minute) == nil {
				t.Error("the write succeeded")
			}
			diskfault.Set(nil)
			time.Sleep(2 * sweepEvery)
			if disk := onDisk(t, j, idOf(1)); disk.mark != 0 || j.Trouble() != nil {
				t.Errorf("%d on disk, trouble: %v", disk.mark, j.Trouble())
			}
		})
	})
}
