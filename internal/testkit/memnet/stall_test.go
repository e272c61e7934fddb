package memnet_test

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/memnet"
)

func TestStallDefersInputAndOutput(t *testing.T) {
	inBubble(t, func(t *testing.T, n *memnet.Network) {
		near, far := pair(t, n)
		n.Delay(10*time.Millisecond, 0)
		write(t, far, "before")
		n.Host(addr(2)).Stall(time.Second)
		write(t, near, "in")
		write(t, far, "out")
		expect(t, near, "before", 10*time.Millisecond)
		expect(t, far, "in", 990*time.Millisecond)
		expect(t, near, "out", 10*time.Millisecond)
	})
}

func TestStallDefersPackets(t *testing.T) {
	inBubble(t, func(t *testing.T, n *memnet.Network) {
		one := gossip(t, n, 1)
		two := gossip(t, n, 2)
		n.Host(addr(2)).Stall(time.Second)
		one.WriteTo([]byte("in"), at(2))
		two.WriteTo([]byte("out"), at(1))
		time.Sleep(time.Second - 1)
		if got := append(packets(one), packets(two)...); got != nil {
			t.Errorf("during the stall: %q", got)
		}
		synctest.Sleep(time.Nanosecond)
		if got := append(packets(one), packets(two)...); !slices.Equal(got, []string{"out", "in"}) {
			t.Errorf("after the stall: %q", got)
		}
	})
}

func TestStalledHostAcceptsButDoesNotDial(t *testing.T) {
	inBubble(t, func(t *testing.T, n *memnet.Network) {
		listen(t, n, 1)
		listen(t, n, 2)
		n.Host(addr(2)).Stall(time.Second)
		if took, err := tryDial(t, n, 1, 2); err != nil || took != 0 {
			t.Errorf("to the stalled host: %v after %v", err, took)
		}
		if took, err := tryDial(t, n, 2, 1); err != nil || took != time.Second {
			t.Errorf("from the stalled host: %v after %v", err, took)
		}
	})
}

func TestThrottleStallsInEveryPeriod(t *testing.T) {
	inBubble(t, func(t *testing.T, n *memnet.Network) {
		near, far := pair(t, n)
		n.Host(addr(2)).Throttle(80*time.Millisecond, 100*time.Millisecond)
		for range 3 {
			write(t, near, "stopped")
			expect(t, far, "stopped", 80*time.Millisecond)
			write(t, near, "running")
			expect(t, far, "running", 0)
			time.Sleep(20 * time.Millisecond)
		}
		n.Host(addr(2)).Throttle(0, 0)
		write(t, near, "free")
		expect(t, far, "free", 0)
	})
}

func TestCrashDuringStallSendsNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, n *memnet.Network) {
		near, far := pair(t, n)
		n.Host(addr(2)).Stall(time.Second)
		write(t, near, "unread")
		write(t, far, "never")
		n.Host(addr(2)).Crash()
		start := time.Now()
		if got, err := near.Read(make([]byte, 10)); !errors.Is(err, syscall.ECONNRESET) || time.Since(start) != 0 {
			t.Errorf("read %d bytes, %v, after %v; want a reset at once", got, err, time.Since(start))
		}
	})
}
