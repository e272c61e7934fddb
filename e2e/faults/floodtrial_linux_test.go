package faults

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// memoryLimit returns the variable for the limit that the daemon sets itself in a container of that size.
func memoryLimit(containerMiB int) string { return fmt.Sprintf("GOMEMLIMIT=%dMiB", containerMiB*9/10) }

// floodOptions describes a cluster that gets too many keys or requests.
type floodOptions struct {
	harness.ClusterOptions
	embedded bool // runs e2e/limitservice instead of the daemon
	oneCore  bool // runs the nodes on one core, and the test on another
}

// newFloodTrial starts the cluster, from the commit E2E_COMMIT if that is set.
func newFloodTrial(t *testing.T, o floodOptions) *trial {
	t.Helper()
	binary := floodProgram(t, o.embedded)
	var by []string
	if o.oneCore {
		by = separateCores(t)
	}
	logs := keptLogs(t)
	options := o.ClusterOptions
	options.Each = func(s *harness.Setup) {
		if o.embedded {
			s.Args = nil // the service has its limits in its code
		}
		s.Program = binary
		s.Wrapper = by
		s.Log = logs(s.Name)
		if o.Each != nil {
			o.Each(s)
		}
	}
	return newTrial(t, options)
}

func floodProgram(t *testing.T, embedded bool) string {
	t.Helper()
	commit := os.Getenv("E2E_COMMIT")
	switch {
	case embedded:
		return harness.BuildService(t, "limitservice", commit)
	case commit != "":
		return harness.BuildCommit(t, commit)
	default:
		return harness.Program(t)
	}
}

// keptLogs returns a function that opens a node's log. A long run that fails keeps the files, so
// that they do not bury its figures. Other tests print the logs as usual.
func keptLogs(t *testing.T) func(name string) io.Writer {
	if os.Getenv("E2E_LONG") == "" {
		return func(string) io.Writer { return nil }
	}
	dir := testkit.Value(os.MkdirTemp("", "murmurate-logs-"))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the logs are in %s", dir)
			return
		}
		os.RemoveAll(dir)
	})
	return func(name string) io.Writer {
		file := testkit.Value(os.OpenFile(filepath.Join(dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
		t.Cleanup(func() { file.Close() })
		return file
	}
}

// separateCores confines the test to one core, and returns the command that runs a program on
// another. A test that calls it must not be parallel.
func separateCores(t *testing.T) (by []string) {
	t.Helper()
	var allowed unix.CPUSet
	testkit.Must(t, unix.SchedGetaffinity(0, &allowed))
	var cores []string
	for core := 0; len(cores) < allowed.Count(); core++ {
		if allowed.IsSet(core) {
			cores = append(cores, strconv.Itoa(core))
		}
	}
	if len(cores) < 2 {
		t.Skip("needs two cores")
	}
	self := strconv.Itoa(os.Getpid())
	harness.Run(t, "", "taskset", "-a", "-p", "-c", cores[0], self)
	procs := runtime.GOMAXPROCS(1)
	t.Cleanup(func() {
		runtime.GOMAXPROCS(procs)
		harness.Run(t, "", "taskset", "-a", "-p", "-c", strings.Join(cores, ","), self)
	})
	return []string{"taskset", "-c", cores[len(cores)-1]}
}

// loadDuration returns E2E_DURATION, or full if that is not set.
func loadDuration(t *testing.T, full time.Duration) time.Duration {
	t.Helper()
	text := os.Getenv("E2E_DURATION")
	if text == "" {
		return full
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < time.Second {
		t.Fatalf("set E2E_DURATION to a second or more, such as 5s, not %q", text)
	}
	return d
}

// longRow is a part of a long run that can be selected by its name.
type longRow struct {
	name string
	play func(*testing.T)
}

func playRows(t *testing.T, rows []longRow) {
	selected := harness.NewRows(t)
	for _, row := range rows {
		selected.Run(row.name, row.play)
	}
}

// memoryMiB returns the resident memory of a running node: "VmRSS" for now, or "VmHWM" for its peak.
func memoryMiB(n *harness.Node, field string) int {
	n.T.Helper()
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Cmd.Process.Pid))
	found := regexp.MustCompile(field + `:\s+(\d+) kB`).FindSubmatch(status)
	if found == nil {
		n.T.Fatalf("%s has ended", n.Name)
	}
	return testkit.Value(strconv.Atoi(string(found[1]))) / 1024
}

// peakMiB returns the most memory that one of the running nodes has had.
func (c *trial) peakMiB() (most int) {
	for _, n := range c.Nodes {
		most = max(most, memoryMiB(n, "VmHWM"))
	}
	return most
}

func (c *trial) requireMemoryWithin(containerMiB int) {
	c.T.Helper()
	peak := c.peakMiB()
	c.Require(peak <= containerMiB, "with %s, a node took up to %d MiB, want at most %d", memoryLimit(containerMiB), peak, containerMiB)
}

// bystanders make single calls at a steady rate, and do not wait for one before they make the next.
type bystanders struct {
	// stop waits for the calls in flight. The other fields may be read after it.
	stop   func()
	counts bulkCounts
	times  []time.Duration
}

func startBystanders(t *testing.T, rate int, call func(i int) bulkCounts) *bystanders {
	b := &bystanders{}
	var mu sync.Mutex
	load := harness.Load{Interval: harness.PerSecond(rate)}.Start(t, func(i int) {
		began := time.Now()
		counts := call(i)
		mu.Lock()
		defer mu.Unlock()
		b.counts.add(counts)
		b.times = append(b.times, time.Since(began))
	})
	b.stop = func() {
		load.Stop()
		slices.Sort(b.times)
	}
	return b
}

func (b *bystanders) percentile(p int) time.Duration {
	return b.times[(len(b.times)-1)*p/100].Round(time.Millisecond)
}

// postCounted makes one call with the shared client.
func postCounted(n *harness.Node, path, body string) bulkCounts {
	status, _, _ := n.Audited().Post(path, []byte(body))
	return countStatus(status)
}

// firstChecks returns a call that checks a new key of a policy, at the nodes in turn.
func (c *trial) firstChecks(policy string) func(i int) bulkCounts {
	nodes := slices.Clone(c.Nodes)
	prefix := c.FreshKeys(1)[0]
	return func(i int) bulkCounts {
		return postCounted(nodes[i%len(nodes)], "/v1/check", fmt.Sprintf(`{"policy":%q,"key":"%s-%d"}`, policy, prefix, i))
	}
}

// firstVisits is firstChecks for a route of e2e/limitservice.
func (c *trial) firstVisits(route string) func(i int) bulkCounts {
	nodes := slices.Clone(c.Nodes)
	prefix := c.FreshKeys(1)[0]
	return func(i int) bulkCounts {
		return postCounted(nodes[i%len(nodes)], fmt.Sprintf("%s?user=%s-%d", route, prefix, i), "")
	}
}
