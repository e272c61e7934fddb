//go:build amd64 || arm64

package socket

import (
	"errors"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// deadline is the read or the write deadline of a connection.
//
// A deadline is meant for a slow peer, but it also passes while this process is throttled or stopped.
// If the peer is not to blame, the time starts again. That happens only once, so a peer can at most
// double its time.
type deadline struct {
	raw   syscall.RawConn
	ready int16                 // the poll event that the operation waits for
	apply func(time.Time) error // sets the deadline in the runtime's poller

	mu sync.Mutex
	at time.Time
	// spare is the time for a second try, which is as long as the first. A deadline in the past
	// leaves none, so it always interrupts.
	spare time.Duration
}

// set replaces the deadline. A zero t means none.
func (d *deadline) set(t time.Time) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.at = t
	d.spare = time.Until(t)
	return d.apply(t)
}

// restart starts the time again if err is a timeout that the peer has not caused, and reports whether it has.
// The operation that failed began to wait for the peer at waitingSince, which is zero if it never did.
func (d *deadline) restart(err error, waitingSince time.Time) bool {
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	spare := d.spare
	d.spare = 0
	if spare <= 0 {
		return false
	}

	// A process that resumes can finish one step of an exchange before the deadline's timer fires.
	// The timeout then hits the next step, for which the peer has had no time.
	peerHadNoTime := waitingSince.After(d.at)
	if !peerHadNoTime && !d.socketIsReady() {
		return false
	}
	return d.apply(time.Now().Add(spare)) == nil
}

func (d *deadline) socketIsReady() (ready bool) {
	_ = d.raw.Control(func(fd uintptr) {
		polled := []unix.PollFd{{Fd: int32(fd), Events: d.ready}}
		n, err := unix.Poll(polled, 0)
		for errors.Is(err, unix.EINTR) {
			n, err = unix.Poll(polled, 0)
		}
		ready = err == nil && n > 0
	})
	return ready
}
