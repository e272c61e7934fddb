package sched

import (
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
)

// switches runs goroutines that alternate between two steps on one processor, and returns the
// fraction of steps that differ from the one before.
func switches(l *Lockstep, goroutines int) float64 {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var mu sync.Mutex
	var steps []int
	for range 100 {
		var all sync.WaitGroup
		for range goroutines {
			all.Go(func() {
				for step := range 2 {
					mu.Lock()
					steps = append(steps, step)
					mu.Unlock()
					l.Yield()
				}
			})
		}
		all.Wait()
	}
	return float64(len(slices.Compact(steps))) / float64(len(steps))
}

func TestBusyGoroutinesStepTogetherAfterAQuietTime(t *testing.T) {
	var l Lockstep
	if got := switches(&l, 1); got != 1 {
		t.Fatalf("a lone goroutine switched at %v of its steps", got)
	}
	if got := switches(&l, 32); got > 0.25 {
		t.Errorf("32 goroutines switched at %v of their steps", got)
	}
}

func TestALoneGoroutineSeldomYields(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const calls = 1000
	var l Lockstep
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range calls {
			l.Yield()
		}
	}()
	for range calls / 10 {
		runtime.Gosched()
	}
	select {
	case <-done:
	default:
		t.Error("more than a tenth of the calls yielded")
	}
}

func TestWaitLetsAReadyReaderRun(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	if r.SetDeadline(time.Time{}) != nil {
		t.Skip("pipes cannot be polled here")
	}
	read := make(chan struct{}, 1)
	go func() {
		for {
			if _, err := r.Read(make([]byte, 1)); err != nil {
				return
			}
			read <- struct{}{}
		}
	}()
	p := NewPoller()
	defer p.Close()
	inTime := 0
	for range 100 {
		w.WriteString("x")
		p.Wait()
		p.Wait() // the first poll may have put this goroutine before the reader
		inTime += len(read)
		<-read
	}
	if inTime < 50 { // a reader that loses its processor in a system call is late
		t.Errorf("the reader ran in %d of 100 waits", inTime)
	}
}
