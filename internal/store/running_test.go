package store

import (
	"errors"
	"log/slog"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

const oneDay = 24 * time.Hour

// process is one run of a node on a directory. The test maintains its store, less often than a node does.
type process struct {
	*entryStore
	t *testing.T
}

func startProcess(t *testing.T, dir string) *process {
	j := opened(t, dir)
	now := func() int64 { return time.Now().UnixNano() }
	s := &entryStore{journal: j, log: slog.New(slog.DiscardHandler), now: now, running: runningTime{journal: j, now: now}}
	s.readLoss()
	loadEntries(t, s)
	return &process{s, t}
}

func (p *process) run(length time.Duration) {
	for ; length > 0; length -= time.Hour {
		time.Sleep(min(length, time.Hour))
		p.maintainOnce()
		synctest.Wait() // for a compaction
	}
}

// crash ends the run without saving its time.
func (p *process) crash() { closed(p.t, p.journal) }

// retire adds to the history a period of so many counters, which has just ended.
func (p *process) retire(counters uint64) {
	period := ledger.Period{Window: limiter.Window{Used: 1, End: p.now()}}
	entries := make(map[ledger.Key]ledger.Value)
	for n := range counters {
		e := period.Entry(idOf(n))
		entries[e.Key] = e.Value
	}
	testkit.Must(p.t, p.Write(entries))
}

// retired returns the number of records of the history in the files, including deletions.
func (p *process) retired() (records int) {
	testkit.Must(p.t, p.journal.log.Replay(string(historyBucket), func(_, _ []byte) { records++ }))
	return records
}

func TestDailyRestartsKeepLittleHistory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const quotas = 100
		dir := t.TempDir()
		for day := range 8 {
			p := startProcess(t, dir)
			p.run(12 * time.Hour)
			p.retire(quotas)
			p.run(12 * time.Hour)
			if got, want := p.retired(), quotas; got != want {
				t.Errorf("day %d: the files have %d ended periods, want %d", day, got, want)
			}
			p.crash()
			time.Sleep(time.Minute)
		}
	})
}

func TestHistoryOfAWrongStartLastsForAWeekOfRuns(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]func(*process){
		"after a run":                     func(p *process) { p.run(time.Hour) },
		"in a new directory":              func(*process) {},
		"after a run of another release":  func(p *process) { p.retire(1) },
		"after a run with an orderly end": func(p *process) { time.Sleep(time.Second); p.running.stop() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				p := startProcess(t, dir)
				first(p)
				p.crash()
				time.Sleep(365 * oneDay)
				for ran := time.Duration(0); ran < historyPatience+rewriteEvery; ran += 8 * time.Hour {
					p = startProcess(t, dir)
					if ran == 0 {
						p.retire(10)
					} else if ran < historyPatience && p.retired() < 10 {
						t.Fatalf("the periods are gone after %v", ran)
					}
					p.run(8 * time.Hour)
					p.crash()
					time.Sleep(16 * time.Hour)
				}
				p = startProcess(t, dir)
				defer p.crash()
				if left := p.retired(); left > 0 {
					t.Errorf("%d periods are left", left)
				}
			})
		})
	}
}

// The clock may have been wrong since the start that followed the upgrade.
func TestHistoryOutlastsTheFirstDaysAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		p := startProcess(t, dir)
		testkit.Must(t, p.Write(map[ledger.Key]ledger.Value{idOf(1): {End: far, Units: 1}}))
		p.crash()
		p = startProcess(t, dir)
		defer p.crash()
		p.run(time.Hour)
		p.retire(1)
		p.run(3 * oneDay)
		if p.retired() != 1 {
			t.Error("the period is gone")
		}
	})
}

func TestHistoryTakesNoMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const periods = 50_000
		dir := t.TempDir()
		p := startProcess(t, dir)
		p.run(time.Hour)
		p.retire(periods)
		p.run(time.Hour)
		p.crash()

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		p = startProcess(t, dir)
		defer p.crash()
		p.run(2 * oneDay)
		runtime.ReadMemStats(&after)
		if objects := after.Mallocs - before.Mallocs; objects > periods/5 {
			t.Errorf("the start and the expiry of %d periods have allocated %d objects", periods, objects)
		}
		if left := p.retired(); left > 0 {
			t.Errorf("%d periods are left", left)
		}
	})
}

func TestRunsOfSecondsAddUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		for run := range 3 {
			store, closeAll := openEntries(t, dir)
			loadEntries(t, store)
			if got, want := store.Uptime().Total(), time.Duration(run)*5*time.Second; got != want {
				t.Errorf("the running time is %v, want %v", got, want)
			}
			time.Sleep(5 * time.Second)
			closeAll()
		}
	})
}

func TestReportOfLossEndsAfterADayOfRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		isReportedAfter := func(length time.Duration) bool {
			p := startProcess(t, dir)
			defer p.crash()
			p.run(length)
			return p.Loss() != nil
		}
		isReportedAfter(time.Hour)
		flip(t, filepath.Join(dir, logName, "00000001.base"), 0)
		if !isReportedAfter(20 * time.Hour) {
			t.Fatal("the damage is not reported")
		}

		j := opened(t, dir)
		testkit.Must(t, j.repair(errors.New("further damage")))
		closed(t, j)
		for run, want := range []bool{true, true, false} {
			if got := isReportedAfter(10 * time.Hour); got != want {
				t.Errorf("run %d after the second loss: reported is %t", run, got)
			}
		}
	})
}
