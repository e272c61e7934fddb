package harness

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// maxCatchUp is how much of a delay a generator makes up for. A burst after a longer stall
// of the machine would be another load than the test has asked for.
const maxCatchUp = 50 * time.Millisecond

// Load says when calls begin. It needs an interval, a number of callers, or both.
type Load struct {
	// Interval is the time between the starts of two calls. If it is 0, each caller makes its
	// next call as soon as the last one has returned.
	Interval time.Duration
	// Callers is the most calls in flight. If it is 0, no call waits for another.
	Callers int
	// Calls is how many calls to make. If it is 0, the load goes on until it is stopped.
	Calls int
}

// PerSecond returns the interval for a rate.
func PerSecond(calls int) time.Duration { return time.Second / time.Duration(calls) }

// Generator makes the calls of a Load.
type Generator struct {
	load     Load
	stopped  chan struct{}
	stopOnce sync.Once
	running  sync.WaitGroup

	mu    sync.Mutex // held by the caller that waits for the next call's time
	begun int
	due   time.Time
}

// Start makes the calls in the background, at most until the test ends. They are numbered from 0.
func (l Load) Start(t *testing.T, call func(i int)) *Generator {
	g := l.begin(call)
	t.Cleanup(g.Stop)
	return g
}

// Run makes exactly l.Calls calls, and waits until they have returned.
func (l Load) Run(call func(i int)) {
	if l.Calls <= 0 {
		panic("set Load.Calls, or use Start for a load that goes on until it is stopped")
	}
	l.begin(call).running.Wait()
}

// InParallel makes the given number of calls, with at most callers of them in flight.
func InParallel(calls, callers int, call func(i int)) {
	if calls > 0 {
		Load{Calls: calls, Callers: callers}.Run(call)
	}
}

func (l Load) begin(call func(i int)) *Generator {
	if l.Interval <= 0 && l.Callers <= 0 {
		panic("a load needs an interval or a number of callers")
	}
	g := &Generator{load: l, stopped: make(chan struct{}), due: time.Now()}
	for range max(l.Callers, 1) {
		g.running.Go(func() { g.work(call) })
	}
	return g
}

func (g *Generator) work(call func(i int)) {
	for {
		i, ok := g.next()
		switch {
		case !ok:
			return
		case g.load.Callers == 0:
			g.running.Go(func() { call(i) })
		default:
			call(i)
		}
	}
}

// next waits until a call is due, and returns its number. It returns false if the load has ended.
func (g *Generator) next() (i int, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.load.Calls > 0 && g.begun == g.load.Calls {
		return 0, false
	}
	if wait := time.Until(g.due); wait > 0 {
		select {
		case <-time.After(wait):
		case <-g.stopped:
		}
	}
	if IsClosed(g.stopped) {
		return 0, false
	}
	if earliest := time.Now().Add(-maxCatchUp); g.due.Before(earliest) {
		g.due = earliest
	}
	g.due = g.due.Add(g.load.Interval)
	g.begun++
	return g.begun - 1, true
}

// Cancel lets no more calls begin. A call may use it.
func (g *Generator) Cancel() {
	g.stopOnce.Do(func() { close(g.stopped) })
}

// Stop lets no more calls begin, and waits for those in flight. It may be called again.
func (g *Generator) Stop() {
	g.Cancel()
	g.running.Wait()
}

// MustSucceed returns a call that fails the test on an error. It reports only the first few errors.
func MustSucceed(t *testing.T, call func(i int) error) func(i int) {
	const reported = 5
	var failed atomic.Int64
	began := time.Now()
	return func(i int) {
		err := call(i)
		if err != nil && failed.Add(1) <= reported {
			t.Errorf("call %d after %v: %v", i, time.Since(began), err)
		}
	}
}

// SendAtRate calls send rate times a second until stop is called. Every call must succeed.
func SendAtRate(t *testing.T, rate int, send func(i int) error) (stop func()) {
	return Load{Interval: PerSecond(rate), Callers: 32}.Start(t, MustSucceed(t, send)).Stop
}
