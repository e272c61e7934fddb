package memnet_test

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/memnet"
)

// tryDial opens and closes a stream, and gives up after a minute.
func tryDial(t *testing.T, n *memnet.Network, from, to byte) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	start := time.Now()
	c, err := n.Host(addr(from)).DialContext(ctx, "tcp", at(to))
	if err == nil {
		c.Close()
	}
	return time.Since(start), err
}

func TestPowerOffIsSilentUntilTheAddressIsReused(t *testing.T) {
	inBubble(t, func(t *testing.T, n *memnet.Network) {
		near, _ := pair(t, n)
		n.Host(addr(2)).PowerOff()
		write(t, near, "anyone?")
		near.SetReadDeadline(time.Now().Add(time.Hour))
		if _, err := near.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read: %v, want a timeout", err)
		}
		if _, err := tryDial(t, n, 1, 2); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("dial: %v, want a timeout", err)
		}

		n.Host(addr(2))
		near.SetReadDeadline(time.Time{})
		if _, err := near.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("read after the reboot: %v, want a reset", err)
		}
		if _, err := tryDial(t, n, 1, 2); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dial after the reboot: %v, want it refused", err)
		}
	})
}

func TestRejectResetsAndRefusesUntilHeal(t *testing.T) {
	inBubble(t, func(t *testing.T, n *memnet.Network) {
		near, far := pair(t, n)
		n.Reject(addr(2), addr(1))
		for _, c := range []net.Conn{near, far} {
			_, readErr := c.Read(make([]byte, 1))
			_, writeErr := c.Write([]byte("x"))
			if !errors.Is(readErr, syscall.ECONNRESET) || !errors.Is(writeErr, syscall.ECONNRESET) {
				t.Errorf("read: %v, write: %v; want resets", readErr, writeErr)
			}
		}
		if took, err := tryDial(t, n, 1, 2); !errors.Is(err, syscall.ECONNREFUSED) || took != 0 {
			t.Errorf("dial: %v after %v, want it refused at once", err, took)
		}
		if _, err := tryDial(t, n, 3, 2); err != nil {
			t.Errorf("dial from another host: %v", err)
		}
		n.Heal()
		if _, err := tryDial(t, n, 1, 2); err != nil {
			t.Errorf("dial after the heal: %v", err)
		}
	})
}

func TestRejectLosesPackets(t *testing.T) {
	inBubble(t, func(t *testing.T, n *memnet.Network) {
		one := gossip(t, n, 1)
		two := gossip(t, n, 2)
		n.Reject(addr(1), addr(2))
		one.WriteTo([]byte("lost"), at(2))
		n.Heal()
		if got := packets(two); got != nil {
			t.Errorf("received %q", got)
		}
	})
}

func TestSentCountsDialsWritesAndPackets(t *testing.T) {
	inBubble(t, func(t *testing.T, n *memnet.Network) {
		near, _ := pair(t, n)
		write(t, near, "a")
		write(t, near, "b")
		gossip(t, n, 1).WriteTo([]byte("to nobody"), at(9))
		if one, two := n.Host(addr(1)).Sent(), n.Host(addr(2)).Sent(); one != 4 || two != 0 {
			t.Errorf("the hosts sent %d and %d messages, want 4 and 0", one, two)
		}
	})
}
