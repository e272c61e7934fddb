package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// limitCPU moves a running node into a new cgroup with a quota of so many cores. The returned
// function counts the periods of 100 ms in which the node has used up its quota.
func limitCPU(n *harness.Node, cores float64) (throttled func() int) {
	t := n.T
	t.Helper()
	// In version 2, a group that has processes cannot limit its children, so use the root.
	parent := "/sys/fs/cgroup"
	quotaFile := "cpu.max"
	version1 := regexp.MustCompile(`:cpu(?:,cpuacct)?:(.*)`)
	if own := version1.FindStringSubmatch(harness.ReadFile(t, "/proc/self/cgroup")); own != nil {
		parent = "/sys/fs/cgroup/cpu" + own[1]
		quotaFile = "cpu.cfs_quota_us"
	}
	dir, err := os.MkdirTemp(parent, "murmurate-")
	if err != nil {
		harness.Unable(t, "cannot create a cgroup: "+err.Error())
	}
	t.Cleanup(func() {
		_ = n.Cmd.Process.Signal(syscall.SIGKILL) // fails only if the node has ended
		testkit.Eventually(t, "the cgroup to be empty", func() bool { return os.Remove(dir) == nil })
	})

	set := func(file string, value int) {
		if err := os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, value), 0o600); err != nil {
			harness.Unable(t, "cannot set a CPU quota: "+err.Error())
		}
	}
	const periodMicros = 100_000 // the default of both versions
	set(quotaFile, int(cores*periodMicros))
	set("cgroup.procs", n.Cmd.Process.Pid)

	return func() int {
		stat := harness.ReadFile(t, filepath.Join(dir, "cpu.stat"))
		found := regexp.MustCompile(`nr_throttled (\d+)`).FindStringSubmatch(stat)
		return testkit.Value(strconv.Atoi(found[1]))
	}
}
