package sched

import (
	"runtime"
	"sync/atomic"
)

const (
	// giveUpAfter is how many yields in a row may find no other goroutine.
	giveUpAfter = 8
	// retryEvery is how many calls there are for each yield after that.
	retryEvery = 64
)

// Lockstep makes a server's busy connections take each step together: all read, then all decide,
// then all write. A system call evicts the server's code from the processor's caches, so a request
// that is decided between two of them costs much more than one that follows another request.
//
// The zero value is ready to use. It is safe for concurrent use.
type Lockstep struct {
	waiting atomic.Int32  // goroutines in Yield
	alone   atomic.Uint32 // calls since one found another goroutine waiting
}

// Yield lets the other runnable goroutines finish their current step. While connections seldom
// meet here it mostly returns at once, because yielding wakes an idle processor.
func (l *Lockstep) Yield() {
	if l.waiting.Load() > 0 {
		l.alone.Store(0)
	} else if n := l.alone.Add(1); n > giveUpAfter && n%retryEvery != 0 {
		return
	}
	l.waiting.Add(1)
	runtime.Gosched()
	l.waiting.Add(-1)
}
