package transport

import (
	"fmt"
	"strings"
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

func TestHeard(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := newMemory()
		s := startServer(t, ServerOptions{Listener: m})
		boot := node("client").Incarnation
		heard := func(why string, want time.Duration) {
			t.Helper()
			synctest.Wait()
			if since, ok := s.Heard("client", boot); !ok || since != want {
				t.Errorf("%s: %v ago, %v, want %v", why, since, ok, want)
			}
		}
		unheard := func(why string) {
			t.Helper()
			if since, ok := s.Heard("client", boot); ok || since != 0 {
				t.Errorf("%s: %v ago, %v", why, since, ok)
			}
		}
		connect := func() *script {
			conn, err := m.dial(t.Context(), "", "")
			if err != nil {
				t.Fatal(err)
			}
			peer := newScript(t, conn)
			peer.send(encodeHello(newHello(node("client"), "")))
			peer.expect(frameHello)
			return peer
		}
		unheard("never")
		first := connect()
		heard("hello", 0)
		time.Sleep(time.Minute)
		heard("silent, and connected", time.Minute)
		ping := appendPing(nil, framePing, 0, 1)
		first.send(ping[:3])
		heard("part of a frame", 0)
		time.Sleep(time.Second)
		heard("no more of it", time.Second)
		first.send(ping[3:])
		first.expect(framePong)
		heard("the rest", 0)

		second := connect()
		time.Sleep(time.Second)
		first.send(ping)
		first.expect(framePong)
		second.conn.Close()
		heard("on one of two connections", 0)
		first.conn.Close()
		synctest.Wait()
		time.Sleep(presenceKept - 1)
		heard("gone", presenceKept-1)
		third := connect()
		heard("back", 0)
		third.conn.Close()
		synctest.Wait()
		time.Sleep(presenceKept)
		unheard("gone for long")
	})
}

// Bytes that waited during a stall are dated to its start.
func TestHeardAfterAStall(t *testing.T) {
	t.Parallel()
	c := newClock()
	c.start = c.start.Add(-time.Hour) // an hour has passed, without a beat
	h := new(lastHeard)
	r := stampedReader{from: strings.NewReader("late"), clock: c, stalls: &stallWatch{clock: c, beat: 5 * ms, to: -stallGrace}, heard: h}
	if _, err := r.Read(make([]byte, 8)); err != nil {
		t.Fatal(err)
	}
	if at := time.Duration(h.at.Load()); at > 5*ms {
		t.Errorf("heard at %v", at)
	}
}

// A restarted peer is not mistaken for its previous incarnation.
func TestHeardDistinguishesIncarnations(t *testing.T) {
	t.Parallel()
	s := &Server{clock: newClock(), presence: presence{maxPeers: 10, peers: make(map[string]*lastHeard)}}
	enter := func(incarnation uint64) *lastHeard {
		return s.presence.addConn(Identity{ID: "a", Incarnation: incarnation}, s.clock.now())
	}
	enter(5)
	for _, row := range []struct {
		latest uint64
		want   bool
	}{{4, false}, {5, true}, {6, true}} {
		if _, ok := s.Heard("a", row.latest); ok != row.want {
			t.Errorf("heard of a run up to %d: %v", row.latest, ok)
		}
	}
	enter(7)
	old := enter(5) // the previous incarnation is alive, and connects again
	if _, ok := s.Heard("a", 6); ok {
		t.Error("a newcomer passes for the run before")
	}
	s.presence.removeConn(old, s.clock.now())
	if _, ok := s.Heard("a", 7); !ok {
		t.Error("the newcomer is not heard")
	}
}

// Disconnected peers take no more memory than connected ones could.
func TestPresenceIsBounded(t *testing.T) {
	t.Parallel()
	p := presence{maxPeers: 10, peers: make(map[string]*lastHeard)}
	stays := p.addConn(Identity{ID: "stays"}, 0)
	for i := range 1000 {
		p.removeConn(p.addConn(Identity{ID: fmt.Sprint(i)}, 0), 0)
	}
	if len(p.peers) > p.maxPeers || p.peers["stays"] != stays {
		t.Errorf("%d peers are remembered", len(p.peers))
	}
	p.removeConn(stays, presenceKept)
	if len(p.peers) != 1 {
		t.Errorf("%d peers are remembered after %v", len(p.peers), presenceKept)
	}
}
