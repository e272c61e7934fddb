package harness

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Clocks gives each node of a test a wall clock and a monotonic clock of its own. They apply to
// everything that Go does in the process, including timers, deadlines and the checks of certificates.
// The host's clock is never changed, so the modification times of files stay real.
//
//	clocks := harness.NewClocks(t)
//	clocks.Machine("n3").SetError(10 * 365 * 24 * time.Hour) // n3 starts ten years ahead
//	c := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Each: clocks.Place})
//	clocks.Machine("n3").Correct()
//
//	clocks.Suspend(c.Node("n2"))
//	clocks.Pass(8 * time.Hour)
//	clocks.Resume(c.Node("n2")) // n2 is eight hours behind
//
// Only tests that begin with [Long] use it, because the first build takes minutes.
// Call its methods from the test's goroutine, except for Now.
type Clocks struct {
	// Commit says what the next daemons are built from. Empty is the working tree.
	// It starts as the value of E2E_COMMIT.
	Commit string

	t        *testing.T
	dir      string
	passed   *atomic.Int64 // all that Pass and Hurry have added
	machines map[string]*Machine
}

// NewClocks returns clocks that all show the host's time.
func NewClocks(t *testing.T) *Clocks {
	t.Helper()
	c := &Clocks{Commit: os.Getenv("E2E_COMMIT"), t: t, dir: t.TempDir(), machines: map[string]*Machine{}}
	c.passed = share[atomic.Int64](t, c.passedFile())
	return c
}

func (c *Clocks) passedFile() string { return filepath.Join(c.dir, "passed") }

// Place runs a node on the machine that has its name. It suits ClusterOptions.Each.
// If s has a Program, that must come from [BuildWithClocks].
func (c *Clocks) Place(s *Setup) {
	c.t.Helper()
	if s.Program == "" {
		s.Program = BuildWithClocks(c.t, "cmd/murmurate", c.Commit)
	}
	s.Env = append(s.Env, "E2E_CLOCK_PASSED="+c.passedFile(), "E2E_CLOCK_MACHINE="+c.Machine(s.Name).file)
}

// Now returns the true time: that of the host, plus all that Pass and Hurry have added.
func (c *Clocks) Now() time.Time {
	return time.Now().Add(time.Duration(c.passed.Load()))
}

// Pass lets true time pass. Both clocks of all machines advance at the same instant, unless a
// machine is suspended. The nodes do no work in that time, so each timer that became due fires
// once, and a call that is under way runs into its deadline.
func (c *Clocks) Pass(d time.Duration) {
	c.t.Helper()
	if d < 0 {
		c.t.Fatalf("true time cannot pass by %v; use Machine.Jump", d)
	}
	c.passed.Add(int64(d))
}

// Hurry makes true time pass up to speed times as fast, until the test ends. To the nodes, their
// machines then seem that much slower. A process that is asleep is not woken early.
func (c *Clocks) Hurry(speed int) {
	const step = 2 * time.Millisecond
	last := time.Now()
	Load{Interval: step, Callers: 1}.Start(c.t, func(int) {
		// If the host has stalled, the nodes have too. Multiplying that would run them into timeouts.
		elapsed := min(time.Since(last), 2*step)
		last = time.Now()
		c.passed.Add(int64(speed-1) * int64(elapsed))
	})
}

// Suspend stops a node and both clocks of its machine, until Resume, ResumeCorrected or Wake.
func (c *Clocks) Suspend(n *Node) {
	c.t.Helper()
	n.Signal(SigStop)
	c.Machine(n.Name).suspendedAt = c.Now()
}

// Resume continues a suspended node as a hypervisor does: neither clock has moved, so the wall
// clock is behind until [Machine.Correct].
func (c *Clocks) Resume(n *Node) {
	c.t.Helper()
	m := c.Machine(n.Name)
	m.Jump(-m.endSuspension())
	n.Signal(SigCont)
}

// ResumeCorrected is Resume with a guest agent that corrects the wall clock before the node runs.
func (c *Clocks) ResumeCorrected(n *Node) {
	c.t.Helper()
	m := c.Machine(n.Name)
	m.endSuspension()
	m.Correct()
	n.Signal(SigCont)
}

// Wake continues a suspended node as a laptop wakes from sleep: the wall clock has kept running,
// the monotonic clock has not, and the operating system reports how long it has slept.
func (c *Clocks) Wake(n *Node) {
	c.t.Helper()
	m := c.Machine(n.Name)
	m.offsets.slept.Add(int64(m.endSuspension()))
	n.Signal(SigCont)
}

// Machine has the clocks of the nodes with one name. They keep running, and keep their error,
// while no such node runs.
type Machine struct {
	clocks      *Clocks
	file        string
	offsets     *machineOffsets
	suspendedAt time.Time // in true time; zero while the machine runs
}

// machineOffsets is the content of a machine's file, in nanoseconds. The files in testdata read it.
type machineOffsets struct {
	wall, monotonic atomic.Int64 // the differences from the true time
	slept           atomic.Int64
}

// Machine returns the machine of a node's name. The node need not have started.
func (c *Clocks) Machine(name string) *Machine {
	c.t.Helper()
	if c.machines[name] == nil {
		file := filepath.Join(c.dir, "machine-"+name)
		c.machines[name] = &Machine{clocks: c, file: file, offsets: share[machineOffsets](c.t, file)}
	}
	return c.machines[name]
}

// SetError sets the wall clock to the true time plus d.
func (m *Machine) SetError(d time.Duration) { m.offsets.wall.Store(int64(d)) }

// Set sets the wall clock, which then keeps running.
func (m *Machine) Set(to time.Time) { m.SetError(to.Sub(m.clocks.Now())) }

// Correct sets the wall clock to the true time.
func (m *Machine) Correct() { m.SetError(0) }

// Jump moves the wall clock by d, which may be negative.
func (m *Machine) Jump(d time.Duration) { m.offsets.wall.Add(int64(d)) }

// endSuspension takes the time of the suspension off the monotonic clock, and returns it.
func (m *Machine) endSuspension() time.Duration {
	m.clocks.t.Helper()
	if m.suspendedAt.IsZero() {
		m.clocks.t.Fatal("the node is not suspended")
	}
	gone := m.clocks.Now().Sub(m.suspendedAt)
	m.suspendedAt = time.Time{}
	m.offsets.monotonic.Add(-int64(gone))
	return gone
}

// share returns a zero value that is stored in a new file, which other processes can map.
func share[T any](t *testing.T, path string) *T {
	t.Helper()
	file, err := os.Create(path)
	testkit.Must(t, err)
	defer file.Close()
	size := os.Getpagesize()
	testkit.Must(t, file.Truncate(int64(size)))
	memory, err := syscall.Mmap(int(file.Fd()), 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = syscall.Munmap(memory) })
	return (*T)(unsafe.Pointer(&memory[0]))
}
