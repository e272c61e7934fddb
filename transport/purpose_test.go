package transport

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func TestPurposeOnTheWire(t *testing.T) {
	t.Parallel()
	tell := handlerFunc(func(call *limiter.Call, results []limiter.Result) Code {
		results[0] = limiter.Result{Allowed: true, Remaining: int64(call.Purpose)}
		return CodeOK
	})
	for latest := uint8(minProtocol); latest <= maxProtocol; latest++ {
		_, c := pair(t, ServerOptions{Handler: tell}, oldPeer(latest))
		// The server reuses its call, so the last must not inherit a purpose.
		for _, purpose := range []limiter.Purpose{limiter.ForEstimate, limiter.ForReconcile, limiter.ForCheck} {
			asks := call(1, 1)
			asks.Purpose = purpose
			if got, err := ask(c, time.Minute, asks); err != nil || got.Remaining != int64(purpose) {
				t.Errorf("protocol %d: purpose %d arrived as %d: %v", latest, purpose, got.Remaining, err)
			}
		}
	}
}

func TestInvalidPurposeIsRefused(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := newMemory()
		startServer(t, ServerOptions{Listener: m})
		peer := introduced(t, m)
		for purpose, want := range map[limiter.Purpose]Code{
			limiter.ForCheck:         CodeInvalid, // which is never written
			limiter.ForReconcile:     CodeOK,
			limiter.ForReconcile + 1: CodeInvalid,
		} {
			peer.send(batch(time.Second, append(encoded(t, call(1, 1)), byte(purpose))))
			if got := peer.codes()[0]; got != want {
				t.Errorf("purpose %d: %v, want %v", purpose, got, want)
			}
		}
	})
}
