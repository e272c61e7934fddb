package years

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	dailyQuotas       = 200_000
	dailyQuotasConfig = "policies: [{name: plan, limits: [{algorithm: quota, rate: 1000/day}]}]\n"
)

// Each period that a node finds at its start is kept on disk in case of a wrong clock. That must cost
// no memory, and no more disk than docs/reference/failures.md#disk-space says.
func TestLongDailyQuotas(t *testing.T) {
	harness.Long(t)
	const days = 8
	steady := useDailyQuotas(t, days, func(*harness.Cluster, *harness.Clocks) {})
	t.Logf("without restarts: %v", steady)

	for name, row := range map[string]struct {
		down    time.Duration
		diskMiB int64
	}{
		"a restart a day":    {time.Minute, 190},
		"a stop every night": {11 * time.Hour, 400},
	} {
		t.Run(name, func(t *testing.T) {
			got := useDailyQuotas(t, days, func(c *harness.Cluster, clocks *harness.Clocks) {
				c.Stop(c.Node("n1"))
				clocks.Pass(row.down)
				c.Start("n1")
			})
			t.Log(got)
			if most := steady.memoryMiB * 5 / 4; got.memoryMiB > most {
				t.Errorf("the node had %d MiB of memory, want at most %d", got.memoryMiB, most)
			}
			if got.diskMiB > row.diskMiB {
				t.Errorf("the directory had %d MiB, want at most %d", got.diskMiB, row.diskMiB)
			}
		})
	}
}

// peakUse is the most that a node has used.
type peakUse struct{ memoryMiB, diskMiB int64 }

func (p peakUse) String() string {
	return fmt.Sprintf("at most %d MiB of memory and %d MiB of disk", p.memoryMiB, p.diskMiB)
}

// useDailyQuotas charges every quota each morning at six, and calls inTheEvening twelve hours later.
func useDailyQuotas(t *testing.T, days int, inTheEvening func(*harness.Cluster, *harness.Clocks)) (peak peakUse) {
	clocks := harness.NewClocks(t)
	untilMorning := func() time.Duration {
		const day = 24 * time.Hour
		sinceSix := clocks.Now().Add(-6 * time.Hour)
		return sinceSix.Truncate(day).Add(day).Sub(sinceSix)
	}
	clocks.Pass(untilMorning())
	c := harness.StartCluster(t, harness.ClusterOptions{Size: 1, Config: dailyQuotasConfig, Disks: true, Each: clocks.Place})

	dir := c.Disk("n1")
	var diskBytes atomic.Int64
	sampler := harness.Load{Interval: 10 * time.Millisecond, Callers: 1}.Start(t, func(int) {
		diskBytes.Store(max(diskBytes.Load(), bytesOfLog(dir)))
	})
	defer sampler.Stop()

	runFor := func(d time.Duration) {
		clocks.Pass(d)
		time.Sleep(4 * time.Second) // for the work that has become due
		peak.memoryMiB = max(peak.memoryMiB, peakResidentMiB(t, c.Node("n1")))
	}
	for day := range days {
		chargeDailyQuotas(t, c.Node("n1"))
		runFor(12 * time.Hour)
		inTheEvening(c, clocks)
		runFor(untilMorning())
		peak.diskMiB = diskBytes.Load() >> 20
		t.Logf("day %d: %v; the directory has %d MiB", day+1, peak, bytesOfLog(dir)>>20)
	}
	c.Stop(c.Node("n1"))
	return peak
}

// chargeDailyQuotas makes the first check of the day for every quota.
func chargeDailyQuotas(t *testing.T, n *harness.Node) {
	const perBatch = 500
	var right atomic.Int64
	harness.InParallel(dailyQuotas/perBatch, 3, func(batch int) {
		checks := make([]string, perBatch)
		for i := range checks {
			checks[i] = fmt.Sprintf(`{"policy":"plan","key":"customer-%d"}`, batch*perBatch+i)
		}
		var reply struct{ Results []harness.Answer }
		n.PostJSON("/v1/check/batch", `{"checks":[`+strings.Join(checks, ",")+`]}`, &reply)
		for _, a := range reply.Results {
			if a.Allowed && a.Remaining == 999 {
				right.Add(1)
			}
		}
	})
	if right.Load() != dailyQuotas {
		t.Errorf("%d of %d checks were admitted as the first of the day", right.Load(), dailyQuotas)
	}
}

func bytesOfLog(dir string) (total int64) {
	files, _ := filepath.Glob(filepath.Join(dir, "murmurate.wal", "*")) // the pattern is valid
	for _, file := range files {
		if info, err := os.Stat(file); err == nil { // a compaction may have removed it
			total += info.Size()
		}
	}
	return total
}

func peakResidentMiB(t *testing.T, n *harness.Node) int64 {
	status := harness.ReadFile(t, fmt.Sprintf("/proc/%d/status", n.Cmd.Process.Pid))
	_, peak, _ := strings.Cut(status, "VmHWM:")
	var kiB int64
	_, err := fmt.Sscan(peak, &kiB)
	testkit.Must(t, err)
	return kiB >> 10
}
