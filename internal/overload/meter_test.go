package overload

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// startMeter runs a Meter whose probes wait for as long as the returned value says, and refreshes it as heartbeats do.
func startMeter(t *testing.T) (*Meter, *atomic.Int64) {
	m := new(Meter)
	wait := new(atomic.Int64)
	stop := t.Context().Done()
	go m.run(stop, func() {
		select {
		case <-time.After(time.Duration(wait.Load())):
		case <-stop:
		}
	}, func() bool { return wait.Load() > 0 })
	go func() {
		for beats := time.Tick(meterProbeInterval); t.Context().Err() == nil; {
			select {
			case <-beats:
				m.Refresh()
			case <-stop:
			}
		}
	}()
	return m, wait
}

func TestDelayIsRoundedDownAndCapped(t *testing.T) {
	t.Parallel()
	for waits, want := range map[time.Duration]time.Duration{
		0:                      0,
		MinDelay - 1:           0,
		MinDelay:               MinDelay,
		500 * time.Millisecond: 4 * MinDelay,
		8 * time.Second:        MaxDelay,
	} {
		synctest.Test(t, func(t *testing.T) {
			m, wait := startMeter(t)
			wait.Store(int64(waits))
			time.Sleep(30 * time.Second)
			if got := m.Load().Delay; got != want {
				t.Errorf("probes wait %v: got %v, want %v", waits, got, want)
			}
		})
	}
}

func TestAProbeCountsWhileItStillWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, wait := startMeter(t)
		wait.Store(int64(time.Hour))
		time.Sleep(meterProbeInterval + 2*MinDelay)
		if got := m.Refresh().Delay; got != 2*MinDelay {
			t.Errorf("got %v, want %v", got, 2*MinDelay)
		}
	})
}

func TestLoadOutlastsAWaveAndThenFallsInSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := startMeter(t)
		m.TimePoll(func() { time.Sleep(2 * MinDelay) })
		m.NotePeerDelay(4 * MinDelay)
		m.NoteTurn()
		began := time.Now()
		for _, step := range []struct {
			at   time.Duration
			want Load
		}{
			{time.Second, Load{2 * MinDelay, 4 * MinDelay, ForCPU}},
			{3500 * time.Millisecond, Load{2 * MinDelay, 4 * MinDelay, Empty}},
			{4500 * time.Millisecond, Load{MinDelay, 2 * MinDelay, Empty}},
			{5500 * time.Millisecond, Load{0, MinDelay, Empty}},
			{6500 * time.Millisecond, Load{}},
		} {
			time.Sleep(step.at - time.Since(began))
			if got := m.Load(); got != step.want {
				t.Errorf("after %v: got %+v, want %+v", step.at, got, step.want)
			}
		}
	})
}

func TestOnlyRepeatedPausesAreALoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Meter)
		pause := func(d time.Duration) time.Duration {
			m.Expect(0)
			time.Sleep(d)
			return m.Refresh().Delay
		}
		if got := pause(time.Minute); got != 0 {
			t.Errorf("after one pause: %v", got)
		}
		time.Sleep(pauseMemory)
		if got := pause(time.Second); got != 0 {
			t.Errorf("after another, much later: %v", got)
		}
		if got := pause(time.Second); got != maxPause {
			t.Errorf("after two in a row: got %v, want %v", got, maxPause)
		}
	})
}

func TestAMeterDoesNotWakeAnIdleProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Meter)
		var probes atomic.Int32
		go m.run(t.Context().Done(), func() { probes.Add(1) }, func() bool { return true })
		time.Sleep(time.Hour)
		for range 3 {
			m.Refresh()
			synctest.Wait()
		}
		time.Sleep(time.Hour)
		if got := probes.Load(); got != 1 {
			t.Errorf("got %d probes, want 1", got)
		}
	})
}

func TestADelayIsForgottenAlsoWithoutRefreshes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Meter)
		if got := m.Probe(time.Hour).Delay; got != maxPause {
			t.Errorf("after a pause: got %v, want %v", got, maxPause)
		}
		time.Sleep(time.Minute)
		if got := m.Probe(0); !got.Idle() {
			t.Errorf("a minute later: got %+v", got)
		}
	})
}

func TestAProbeNeedsAWaitingGoroutineOrAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Meter)
		var probes atomic.Int32
		go m.run(t.Context().Done(), func() { probes.Add(1) }, func() bool { return false })
		for range 10 {
			time.Sleep(meterProbeInterval)
			m.Refresh()
		}
		synctest.Wait()
		if got := probes.Load(); got != 0 {
			t.Errorf("an idle process made %d probes", got)
		}

		m.Expect(0)
		time.Sleep(2 * meterProbeInterval)
		m.Refresh()
		synctest.Wait()
		if got := probes.Load(); got != 1 {
			t.Errorf("after a pause: got %d probes, want 1", got)
		}
	})
}

func TestABusyNodeProbesWithoutHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Meter)
		var busy atomic.Bool
		busy.Store(true)
		go m.run(t.Context().Done(), func() {
			if busy.Load() {
				time.Sleep(MinDelay)
			}
		}, busy.Load)
		synctest.Wait()
		m.Refresh()

		time.Sleep(time.Minute)
		if got := m.Load().Delay; got != MinDelay {
			t.Errorf("while it is busy: got %v, want %v", got, MinDelay)
		}
		busy.Store(false)
		time.Sleep(time.Minute)
		if got := m.Load(); !got.Idle() {
			t.Errorf("afterwards: got %+v", got)
		}
	})
}

func TestGoroutinesThatOutnumberTheProcessorsAreRunnable(t *testing.T) {
	var stop atomic.Bool
	defer stop.Store(true)
	for range 4 * runtime.GOMAXPROCS(0) {
		go func() {
			for !stop.Load() {
				runtime.Gosched()
			}
		}()
	}
	if !anyRunnable() {
		t.Error("no goroutine is runnable")
	}
}
