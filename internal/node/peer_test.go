package node

import (
	"errors"
	"testing"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/transport"
)

// Pending usage is sent again after ErrNotSent, so only a certain failure may match it.
func TestPeerErrorMarksUnsentCalls(t *testing.T) {
	t.Parallel()
	for cause, want := range map[error]bool{
		transport.ErrDown:                                       true,
		transport.ErrQueueFull:                                  true,
		transport.ErrDeadline:                                   false,
		transport.ErrBroken:                                     false,
		&transport.RefusedError{Code: transport.CodeLate}:       true,
		&transport.RefusedError{Code: transport.CodeClosing}:    true,
		&transport.RefusedError{Code: transport.CodeOverloaded}: false,
	} {
		err := peerError(cause)
		if got := errors.Is(err, cluster.ErrNotSent); got != want || !errors.Is(err, cause) || err.Error() != cause.Error() {
			t.Errorf("%v became %v, which matches ErrNotSent: %t, want %t", cause, err, got, want)
		}
	}
}
