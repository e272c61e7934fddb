package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/socketerr"
)

// A listener that is to stop waits for one more connection as long as a
// handshake that has begun may take to be completed. It does so more than
// once: where the processor is busy, the time can be over before Accept has
// looked into the queue.
const (
	lastCall  = 50 * time.Millisecond
	lastCalls = 3
)

// errStopped ends an accept loop in good order. Some loops retry after any error but net.ErrClosed.
var errStopped = fmt.Errorf("%w: %w", http.ErrServerClosed, net.ErrClosed)

// listener is a listener that can stop without turning anybody away. Close
// alone resets the connections that the kernel has completed and nobody has
// accepted yet, and their clients have sent requests by then.
type listener struct {
	*net.TCPListener
	stopping atomic.Bool
}

// Accept waits for the next connection. After stop it fails with
// errStopped as soon as nobody is left.
func (l *listener) Accept() (net.Conn, error) {
	if !l.stopping.Load() {
		conn, err := l.TCPListener.Accept()
		if err == nil || !l.stopping.Load() {
			return conn, err
		}
	}
	for range lastCalls {
		if err := l.SetDeadline(time.Now().Add(lastCall)); err != nil {
			break // closed before its time
		}
		conn, err := l.TCPListener.Accept()
		if !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, net.ErrClosed) {
			return conn, err
		}
	}
	return nil, errStopped
}

// stop makes Accept fail once it has returned everybody who is connected.
// Who comes later is not answered, and is refused when the listener closes.
// With an error, connections may still come in and be lost at that moment.
func (l *listener) stop() error {
	refused := refuseNew(l.TCPListener)
	l.stopping.Store(true)
	return errors.Join(refused, l.SetDeadline(time.Now())) // wakes an Accept that waits
}

// bind listens on addr. For the error, protocol names the listener and change says what sets its address.
func bind(ctx context.Context, protocol, addr, change string) (*listener, error) {
	var config net.ListenConfig
	config.SetMultipathTCP(false) // its sockets cannot refuse connections before they close
	l, err := config.Listen(ctx, "tcp", addr)
	switch {
	case socketerr.Is(err, socketerr.AddressInUse):
		return nil, fmt.Errorf("the %s address %s is in use by another process: choose another with %s: %w", protocol, addr, change, err)
	case err != nil:
		return nil, fmt.Errorf("cannot listen on the %s address %s (%s): %w", protocol, addr, change, err)
	}
	tcp, ok := l.(*net.TCPListener)
	if !ok {
		return nil, errors.Join(fmt.Errorf("the %s address %s is not a TCP address", protocol, addr), l.Close())
	}
	return &listener{TCPListener: tcp}, nil
}
