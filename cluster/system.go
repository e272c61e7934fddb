package cluster

import (
	"math"
	"math/rand/v2"
	"runtime"
	"sync"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Forever is a wait without a timeout.
const Forever time.Duration = math.MaxInt64

// System is where the driver and the ledger get their time, goroutines and random numbers. They reach
// the network through [Peer], and the disk through the ledger's Store. A simulator supplies all three,
// so that a seed determines every step of the real code.
//
// For that, they may block only in Wait, Yield, Group.Wait and that I/O, and never while they hold
// a lock. The order of a map must not decide what they send or write.
type System interface {
	// Now reads the clock. Mono starts from the Unix time at which the process began.
	Now() limiter.Instant
	// TimeAt converts a value of Instant.Mono to a deadline for a [Peer].
	TimeAt(mono int64) time.Time
	// Random returns a random number that need not be secret.
	Random() uint64
	// AfterFunc is [time.AfterFunc]. f must not block.
	AfterFunc(d time.Duration, f func()) Timer
	// NewGroup returns an empty Group.
	NewGroup() Group
	// Wait receives from signal, and reports false if that takes longer than within.
	Wait(signal <-chan struct{}, within time.Duration) bool
	// Yield lets other goroutines run.
	Yield()
}

// Timer is like [time.Timer].
type Timer interface {
	Reset(time.Duration) bool
	Stop() bool
}

// Group is like [sync.WaitGroup].
type Group interface {
	Go(func())
	Wait()
}

// NewSystem returns the System of a real process.
func NewSystem(clock *Clock) System { return &realSystem{Clock: clock} }

type realSystem struct {
	*Clock
	// timers has stopped timers. Every durable call waits, and should not allocate one.
	timers sync.Pool
}

func (*realSystem) Random() uint64 { return rand.Uint64() } //nolint:gosec // it is no secret

func (*realSystem) AfterFunc(d time.Duration, f func()) Timer { return time.AfterFunc(d, f) }

func (*realSystem) NewGroup() Group { return new(sync.WaitGroup) }

func (*realSystem) Yield() { runtime.Gosched() }

func (s *realSystem) Wait(signal <-chan struct{}, within time.Duration) bool {
	if within == Forever {
		<-signal
		return true
	}

	// A signal that has come already counts, even if no time is left.
	select {
	case <-signal:
		return true
	default:
	}

	timer, reused := s.timers.Get().(*time.Timer)
	if reused {
		timer.Reset(within)
	} else {
		timer = time.NewTimer(within)
	}
	defer s.timers.Put(timer)
	defer timer.Stop()

	select {
	case <-signal:
		return true
	case <-timer.C:
		return false
	}
}
