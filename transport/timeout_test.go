package transport

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func withTimeout(d time.Duration) ClientOptions {
	return ClientOptions{Timeout: func() time.Duration { return d }}
}

func TestTimeoutBoundsSilence(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var timeout atomic.Int64
		timeout.Store(int64(time.Second))
		c, peer := dialed(t, ClientOptions{Timeout: func() time.Duration { return time.Duration(timeout.Load()) }})
		go peer.discard()
		time.Sleep(time.Second - time.Nanosecond)
		if !c.Reachable() {
			t.Error("down before the timeout")
		}
		time.Sleep(time.Nanosecond)
		if c.Reachable() {
			t.Error("reachable after the timeout")
		}
		timeout.Store(int64(2 * time.Second))
		if !c.Reachable() {
			t.Error("a longer timeout does not apply at once")
		}
		time.Sleep(3*time.Second - time.Nanosecond)
		if err := c.LastError(); err != nil {
			t.Errorf("the connection was given up before twice the timeout: %v", err)
		}
		time.Sleep(time.Second)
		if err := c.LastError(); !errors.Is(err, errSilent) {
			t.Errorf("the connection was not given up: %v", err)
		}
	})
}

func TestConnectionIsKeptLongerAfterASlowHandshake(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := newMemory()
		o := withTimeout(time.Second)
		o.DialContext = m.dial
		c := startClient(t, o)
		time.Sleep(3 * time.Second)
		go accepted(t, m).discard()
		time.Sleep(14 * time.Second)
		if err := c.LastError(); err != nil {
			t.Errorf("the connection was given up within 14 s: %v", err)
		}
		time.Sleep(2 * time.Second)
		if err := c.LastError(); !errors.Is(err, errSilent) {
			t.Errorf("the connection was not given up after 15 s: %v", err)
		}
	})
}

func TestAnswerToAForgottenPingKeepsTheConnection(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, peer := dialed(t, ClientOptions{silence: time.Minute})
		digest, first, err := decodePing(peer.expect(framePing))
		testkit.Must(t, err)
		for range 40 {
			peer.expect(framePing)
		}
		peer.send(appendPing(nil, framePong, digest, first))
		synctest.Wait()
		if err := c.LastError(); err != nil {
			t.Errorf("the connection was dropped: %v", err)
		}
	})
}

func TestIdleSessionPingsThreeTimesPerTimeout(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, peer := dialed(t, withTimeout(3*time.Second))
		peer.pong()
		for range 10 {
			start := time.Now()
			peer.pong()
			if d := time.Since(start); d != time.Second || !c.Reachable() {
				t.Fatalf("%v between two pings, want 1s; reachable: %t", d, c.Reachable())
			}
		}
	})
}

// With a Timeout, a session that is down still sends messages, and one answer brings it up.
func TestMessageRevivesSessionWithTimeout(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := newMemory()
		box := new(postbox)
		startServer(t, ServerOptions{Listener: m, Parcels: box})
		var timeout atomic.Int64
		timeout.Store(int64(time.Hour))
		c := startClient(t, ClientOptions{DialContext: m.dial, Timeout: func() time.Duration { return time.Duration(timeout.Load()) }})
		time.Sleep(700 * time.Millisecond)
		timeout.Store(int64(600 * time.Millisecond))
		if _, err := ask(c, time.Second, call(1, 1)); !errors.Is(err, ErrDown) {
			t.Fatalf("a call after the timeout: %v, want ErrDown", err)
		}
		if _, err := c.Post(t.Context(), time.Now().Add(time.Second), []byte("p")); err != nil || box.n() != 1 {
			t.Fatalf("%d messages arrived: %v", box.n(), err)
		}
		synctest.Wait()
		if !c.Reachable() {
			t.Error("not reachable after the answer")
		}
	})
}

func TestRefused(t *testing.T) {
	t.Parallel()
	failing := func(err error) func(context.Context, string, string) (net.Conn, error) {
		return func(context.Context, string, string) (net.Conn, error) {
			return nil, &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", err)}
		}
	}
	stranger := node("client")
	stranger.Cluster++
	for name, row := range map[string]struct {
		options ClientOptions
		want    bool
	}{
		"the port refuses":       {ClientOptions{DialContext: failing(syscall.ECONNREFUSED)}, true},
		"another node answers":   {ClientOptions{Peer: "gone"}, true},
		"the host has no route":  {ClientOptions{DialContext: failing(syscall.EHOSTUNREACH)}, false},
		"the attempt times out":  {ClientOptions{DialContext: failing(os.ErrDeadlineExceeded)}, false},
		"the cluster is another": {ClientOptions{Peer: "server", Self: stranger}, false},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				m := newMemory()
				startServer(t, ServerOptions{Listener: m})
				if row.options.DialContext == nil {
					row.options.DialContext = m.dial
				}
				c := startClient(t, row.options)
				synctest.Wait()
				if c.LastError() == nil || c.Refused() != row.want {
					t.Errorf("Refused is %t after %v", c.Refused(), c.LastError())
				}
			})
		})
	}
}

func TestRefusedEndsWhenThePeerIsBack(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := newMemory()
		startServer(t, ServerOptions{Listener: m})
		var back atomic.Bool
		c := startClient(t, ClientOptions{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if !back.Load() {
				return nil, syscall.ECONNREFUSED
			}
			return m.dial(ctx, network, address)
		}})
		testkit.Eventually(t, "a refusal", c.Refused)
		back.Store(true)
		testkit.Eventually(t, "a session", c.Reachable)
		if c.Refused() {
			t.Error("still refused")
		}
	})
}
