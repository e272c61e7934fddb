package transport

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// When a large fleet starts, every node connects to every other. If all TLS handshakes ran at once
// on throttled processors, they would time out together and start again. So clients take turns.

const (
	// A turn ends early if the peer's host has not answered after dialTurn, or its process after
	// handshakeTurn, so that dead peers do not delay the others for long.
	dialTurn      = 100 * time.Millisecond
	handshakeTurn = time.Second
)

// turn is a place in ClientOptions.Handshakes. The zero value holds none.
type turn struct {
	timer   *time.Timer
	release func()
}

// awaitTurn waits until the client may try to connect. It does not wait if the last connection was
// closed or could not be opened: another attempt is cheap if it fails, and a refusal shows an exit.
func (c *Client) awaitTurn(ctx context.Context) turn {
	places := c.options.Handshakes
	if places == nil || c.options.TLS == nil {
		return turn{}
	}
	if err := c.LastError(); err != nil && !peerWasSlow(err) {
		return turn{}
	}
	select {
	case places <- struct{}{}:
	case <-ctx.Done():
		return turn{}
	}
	release := sync.OnceFunc(func() { <-places })
	return turn{timer: time.AfterFunc(dialTurn, release), release: release}
}

func (t turn) dialed() {
	if t.timer != nil {
		t.timer.Reset(handshakeTurn)
	}
}

func (t turn) end() {
	if t.timer != nil {
		t.timer.Stop()
		t.release()
	}
}

// peerWasSlow reports whether an open connection failed because the peer did not answer in time.
func peerWasSlow(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return false
	}
	return errors.Is(err, errSilent) || errors.Is(err, os.ErrDeadlineExceeded)
}
