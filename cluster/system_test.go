package cluster

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		system := NewSystem(NewClock())
		signal := make(chan struct{}, 1)
		for _, c := range []struct {
			what                     string
			signalAfter, within, end time.Duration
			received                 bool
		}{
			{"a signal in time", time.Second, time.Minute, time.Second, true},
			{"a late signal, after a timer was stopped", time.Hour, 2 * time.Minute, 2 * time.Minute, false},
			{"no timeout", time.Hour, Forever, time.Hour, true},
			{"a signal that is there, without time", 0, 0, 0, true},
		} {
			sender := system.AfterFunc(c.signalAfter, func() { Signal(signal) })
			synctest.Wait()
			began := time.Now()
			if received := system.Wait(signal, c.within); received != c.received || time.Since(began) != c.end {
				t.Errorf("%s: %t after %v, want %t after %v", c.what, received, time.Since(began), c.received, c.end)
			}
			sender.Stop()
		}
	})
}
