package ledger

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/uptime"
	"github.com/murmurate/murmurate/limiter"
)

// restartAfter starts the desk's node again after a downtime. log has its earlier runs.
func (d *desk) restartAfter(down time.Duration, log uptime.Log, alone bool) {
	d.pass(down)
	table := limiter.NewNodeTable(limiter.TableOptions{MaxKeys: 100, Partitions: 4})
	d.Machine = New(Options{Table: table, Partitions: 4, Alone: alone, MaxCalls: 100, Uptime: log})
	for key, value := range d.stored {
		d.Load(Entry{key, value})
	}
	d.Loaded(d.now, false)
	d.history.awaitsLease = false
}

// run sweeps regularly for some time, and returns log with that time.
func (d *desk) run(length time.Duration, log uptime.Log) uptime.Log {
	for range length / time.Minute {
		d.pass(time.Minute)
		d.Sweep(d.now)
		d.write(nil)
	}
	return log.Add(length, d.now.Wall)
}

func TestClosedPeriodsGoAfterADayOfRuns(t *testing.T) {
	d := newDesk(t)
	d.useHours(1, 2)
	log := uptime.Log{}.Add(2*time.Hour, d.now.Wall)
	d.pass(1000 * time.Hour)
	for range 3 {
		d.restartAfter(16*time.Hour, log, true)
		log = d.run(7*time.Hour+40*time.Minute, log)
		d.wantPeriods("0=1 1=2")
	}
	d.restartAfter(16*time.Hour, log, true)
	d.run(65*time.Minute, log)
	d.wantPeriods("")
}

// By the wrong clock, the periods expire just after the start.
func TestClosedPeriodsSurviveARunWithAWrongClock(t *testing.T) {
	d := newDesk(t)
	d.useHours(1, 2)
	log := uptime.Log{}.Add(2*time.Hour, d.now.Wall)
	d.restartAfter(20*time.Hour, log, true)
	d.run(10*time.Hour, log)
	d.wantPeriods("0=1 1=2")
}

// Otherwise a day of downtime would multiply the memory that short periods take.
func TestDowntimeDelaysNoLaterPeriod(t *testing.T) {
	d := newDesk(t)
	log := uptime.Log{}.Add(time.Hour, d.now.Wall)
	d.pass(1000 * time.Hour)
	check := d.call(limiter.Take, 1)
	check.Stamp.Scope = listedScope
	d.do(check)
	d.restartAfter(0, log, true)
	d.run(time.Hour, log)
	d.wantPeriods("16=1")
	d.run(time.Hour, log)
	d.wantPeriods("")
}

func TestClosedPeriodsGoAfterTheClusterHasSetTheClockBack(t *testing.T) {
	const year = 365 * 24 * time.Hour
	d := newDesk(t)
	d.useHours(1, 2)
	log := uptime.Log{}.Add(2*time.Hour, d.now.Wall)
	d.restartAfter(year, log, false)
	d.run(time.Minute, log)
	d.now.Wall -= int64(year - 100*time.Hour)
	for hours := 1; hours <= 25; hours++ {
		d.now.Mono += int64(time.Hour)
		d.now.Wall += int64(time.Hour)
		d.Sweep(d.now)
		if hours == 23 {
			d.wantPeriods("0=1 1=2")
		}
	}
	d.wantPeriods("")
}

func TestMemberThatNeverRunsForAnHourSweepsItsCounters(t *testing.T) {
	d := newDesk(t)
	d.do(d.call(limiter.Take, 1))
	log := uptime.Log{}.Add(time.Minute, d.now.Wall)
	for run, want := range []int{1, 0} {
		d.restartAfter(23*time.Hour, log, false)
		log = d.run(20*time.Minute, log)
		if d.Counters() != want {
			t.Errorf("run %d: %d counters are left, want %d", run, d.Counters(), want)
		}
	}
}
