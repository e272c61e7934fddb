package ledgersim

import (
	"fmt"
	"iter"
	"runtime/debug"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

// A node implements [cluster.System] for the product's code. Each of that code's goroutines is a coroutine
// here, which the event loop in world.go resumes. So the seed alone decides what happens in which order.

// task is a goroutine of a process.
type task struct {
	resume func() (struct{}, bool)
	stop   func()
	pause  func(struct{}) bool
	// isReady reports whether the task can go on. It is nil while the task runs, or is about to.
	isReady func() bool
	// onWait, if not nil, is called whenever the task begins to wait for a signal.
	onWait func()
}

// killed is the panic that ends the tasks of a process.
type killed struct{}

// process has the clock and the tasks of a node.
type process struct {
	// tasks are those that have begun and not ended, the oldest first. current is the one that runs, or nil.
	tasks   []*task
	current *task

	// The monotonic clock began at monoStart, and runs at rate. The wall clock is wallAhead of the world's.
	startedAt, monoStart, wallAhead time.Duration
	rate                            float64

	stalled   bool
	postponed []func() // by a stall
}

func (n *node) clock() time.Duration {
	return n.monoStart + time.Duration(n.rate*float64(n.w.now-n.startedAt))
}

// Now reads the node's clocks.
func (n *node) Now() limiter.Instant {
	return limiter.Instant{Mono: int64(n.clock()), Wall: n.w.wall().UnixNano() + int64(n.wallAhead)}
}

// TimeAt returns a time whose UnixNano is mono.
func (*node) TimeAt(mono int64) time.Time { return time.Unix(0, mono) }

// Random returns the next number of the seed.
func (n *node) Random() uint64 { return n.w.rand.Uint64() }

// afterByOwnClock schedules do for when the node's own clock has advanced by d.
func (n *node) afterByOwnClock(d time.Duration, do func()) {
	const roundingError = 2 * time.Nanosecond
	n.w.after(max(time.Duration(float64(d)/n.rate), 0)+roundingError, n, do)
}

// schedule runs do after a wait for a processor. That wait is usually brief, but now and then takes long.
func (n *node) schedule(do func()) {
	longest := n.w.scheduling
	if !n.w.oneIn(32) {
		longest /= 32
	}
	n.within(longest, do)
}

// spawn starts a task.
func (n *node) spawn(f func()) { n.schedule(func() { n.begin(f) }) }

// begin runs f as a task, until it ends or first waits.
func (n *node) begin(f func()) {
	t := new(task)
	t.resume, t.stop = iter.Pull(func(pause func(struct{}) bool) {
		defer endKilledTask()
		t.pause = pause
		f()
	})
	n.tasks = append(n.tasks, t)
	n.runTask(t)
}

func (n *node) runTask(t *task) {
	outer := n.current
	n.current = t
	_, waits := t.resume()
	n.current = outer
	if !waits {
		n.tasks = slices.DeleteFunc(n.tasks, func(other *task) bool { return other == t })
	}
}

// block pauses the current task until isReady reports true.
func (n *node) block(isReady func() bool) {
	t := n.current
	t.isReady = isReady
	if !t.pause(struct{}{}) {
		panic(killed{})
	}
}

// wakeTasks schedules the tasks whose waits are over.
func (n *node) wakeTasks() {
	for _, t := range n.tasks {
		if t.isReady != nil && t.isReady() {
			t.isReady = nil
			n.schedule(func() { n.runTask(t) })
		}
	}
}

// killTasks ends each task where it waits.
func (n *node) killTasks() {
	for _, t := range n.tasks {
		t.stop()
	}
	n.tasks = nil
}

// Wait receives from signal. Other events can come first even if the signal is there already.
func (n *node) Wait(signal <-chan struct{}, within time.Duration) bool {
	if n.current.onWait != nil {
		n.current.onWait()
	}

	var received, timedOut bool
	if within != cluster.Forever {
		n.afterByOwnClock(within, func() { timedOut = true })
	}
	n.block(func() bool {
		select {
		case <-signal:
			received = true
		default:
		}
		return received || timedOut
	})
	return received
}

// Yield lets other events come first.
func (n *node) Yield() { n.block(func() bool { return true }) }

// NewGroup returns a group of tasks.
func (n *node) NewGroup() cluster.Group { return &group{node: n} }

type group struct {
	node    *node
	running int
}

func (g *group) Go(f func()) {
	g.running++
	g.node.spawn(func() {
		f()
		g.running--
	})
}

func (g *group) Wait() { g.node.block(func() bool { return g.running == 0 }) }

// AfterFunc schedules f by the node's own clock.
func (n *node) AfterFunc(d time.Duration, f func()) cluster.Timer {
	t := &timer{node: n, fire: f}
	t.Reset(d)
	return t
}

type timer struct {
	node  *node
	fire  func()
	isSet bool
	// resets counts the calls of Reset and Stop. An event that was scheduled under an earlier count does nothing.
	resets int
}

func (t *timer) Reset(d time.Duration) bool {
	wasSet := t.Stop()
	t.isSet = true
	resets := t.resets
	t.node.afterByOwnClock(d, func() {
		if t.resets == resets {
			t.isSet = false
			t.fire()
		}
	})
	return wasSet
}

func (t *timer) Stop() bool {
	wasSet := t.isSet
	t.isSet = false
	t.resets++
	return wasSet
}

// endKilledTask is deferred by each task. It adds the stack to any other panic, which would lose it on
// its way out of the coroutine.
func endKilledTask() {
	cause := recover()
	if cause != nil && cause != (killed{}) {
		panic(fmt.Sprintf("%v\n%s", cause, debug.Stack()))
	}
}
