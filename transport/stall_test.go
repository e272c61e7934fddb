package transport

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

func TestStallWatch(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name  string
		beats []time.Duration
		now   time.Duration
		want  time.Duration
	}{
		{"all is well", []time.Duration{20 * ms, 40 * ms}, 50 * ms, 50 * ms},
		{"a beat is a little late", []time.Duration{20 * ms, 60 * ms}, 61 * ms, 61 * ms},
		{"stopped, and the reader goes on first", []time.Duration{20 * ms}, 5000 * ms, 20 * ms},
		{"stopped, and the beat goes on first", []time.Duration{20 * ms, 5000 * ms}, 5001 * ms, 20 * ms},
		{"stopped a while ago", []time.Duration{20 * ms, 5000 * ms}, 5010 * ms, 5010 * ms},
		{"stopped twice", []time.Duration{20 * ms, 5000 * ms, 5020 * ms, 6000 * ms}, 6001 * ms, 5020 * ms},
	} {
		w := &stallWatch{to: -stallGrace}
		for _, beat := range row.beats {
			w.noteBeat(beat)
		}
		if got := w.earliest(row.now); got != row.want {
			t.Errorf("%s: %v, want %v", row.name, got, row.want)
		}
	}
}

func TestBytesFromAStallAreDatedBack(t *testing.T) {
	t.Parallel()
	c := newClock()
	c.start = c.start.Add(-time.Hour) // an hour has passed, without a beat
	for name, want := range map[string]struct {
		stalls *stallWatch
		old    bool
	}{
		"without a watch": {nil, false},
		"no beat since":   {&stallWatch{clock: c, beat: 5 * ms, to: -stallGrace}, true},
		"a beat just now": {&stallWatch{clock: c, beat: c.now(), to: -stallGrace}, false},
	} {
		r := stampedReader{from: strings.NewReader("late"), clock: c, stalls: want.stalls, last: c.now()}
		if _, err := r.Read(make([]byte, 8)); err != nil {
			t.Fatal(err)
		}
		if old := r.at < 10*ms; old != want.old {
			t.Errorf("%s: came at %v", name, r.at)
		}
	}
}

// An idle process slows its beat without reporting a stall, and speeds it up after a call.
func TestStallWatchSlowsDownWhileIdle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newStallWatch(newClock())
		w.addReader()
		defer w.beating.Wait()
		defer w.removeReader()
		longestGap := func() (longest time.Duration) {
			for range 1000 {
				synctest.Sleep(time.Millisecond)
				now := w.clock.now()
				if got := w.earliest(now); got != now {
					t.Fatalf("at %v, a stop since %v is reported", now, got)
				}
				w.mu.Lock()
				longest = max(longest, now-w.beat+time.Millisecond)
				w.mu.Unlock()
			}
			return longest
		}
		time.Sleep(idleAfter)
		if got := longestGap(); got != idleBeatEvery {
			t.Errorf("while idle, beats are %v apart, want %v", got, idleBeatEvery)
		}
		if now := w.clock.now(); w.earliest(now+2*idleBeatEvery) > now {
			t.Error("a long stop is not noticed while idle")
		}
		time.Sleep(idleBeatEvery / 2)
		w.noteCall(w.clock.now())
		if got := longestGap(); got != beatEvery {
			t.Errorf("after a call, beats are %v apart, want %v", got, beatEvery)
		}
	})
}
