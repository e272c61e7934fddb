package transport

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAnswered(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := newMemory()
		c := startClient(t, ClientOptions{DialContext: m.dial})
		conn := newScript(t, <-m.accept)
		conn.expect(frameHello)
		time.Sleep(100 * ms) // the hello's answer is slow
		conn.send(encodeHello(newHello(node("server"), "")))
		synctest.Wait()
		answered := func(why string, within time.Duration, want bool) {
			t.Helper()
			if got := c.Answered(within); got != want {
				t.Errorf("%s: answered within %v: %v", why, within, got)
			}
		}
		answered("new", 100*ms, false)
		answered("new", 100*ms+1, true)
		conn.pong()
		synctest.Wait()
		answered("fresh", 1, true)
		time.Sleep(80 * ms)
		answered("silence", 80*ms, false)
		answered("silence", 81*ms, true)

		_, seq, err := decodePing(conn.expect(framePing)) // sent 50 ms after the first
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(120 * ms)
		conn.send(appendPing(nil, framePong, 0, seq))
		synctest.Wait()
		answered("an answer that was long on its way", 150*ms, false)
		answered("an answer that was long on its way", 151*ms, true)

		go conn.discard()
		time.Sleep(150 * ms)
		answered("down", time.Hour, false)
	})
}

// After a stall, both earlier answers and those waiting in the buffer count as old.
func TestAnsweredAfterAStall(t *testing.T) {
	t.Parallel()
	c := Client{clock: newClock()}
	s := &session{client: &c, health: health{silence: time.Hour}}
	c.session.Store(s)
	s.recordAnswer(c.clock.now(), c.clock.now())
	if !c.Answered(time.Minute) {
		t.Fatal("not answered just now")
	}
	sentAt := c.clock.now()
	c.clock.start = c.clock.start.Add(-2 * time.Minute)
	if c.Answered(time.Minute) {
		t.Error("answered within a minute, two minutes later")
	}
	s.recordAnswer(s.client.clock.now(), sentAt)
	if c.Answered(time.Minute) {
		t.Error("an answer that waited counts as new")
	}
}

func TestAnsweredAfterALoss(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := newMemory()
		startServer(t, ServerOptions{Listener: m})
		c := startClient(t, ClientOptions{DialContext: m.dial})
		synctest.Wait()
		if !c.Answered(ms) {
			t.Error("the first session does not count at once")
		}
		m.cut()
		synctest.Wait()
		lost := time.Now()
		for time.Sleep(ms); !c.Answered(100 * ms); time.Sleep(ms) {
			if c.Reachable() {
				t.Fatal("reachable, and not answered")
			}
		}
		if d := time.Since(lost); d < stableFor || d > stableFor+2*minBackoff {
			t.Errorf("answered again after %v", d)
		}
	})
}
