package peercall

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/transport"
)

// directPeer hands messages to a handler.
type directPeer struct {
	*clustertest.Peer
	handler transport.ParcelHandler
}

func (p directPeer) Reachable() bool { return true }

func (p directPeer) Post(_ context.Context, _ time.Time, message []byte) ([]byte, error) {
	return p.handler.Receive("n1", message), nil
}

// callerOf returns the exchange of n1, whose peer n2 is handler.
func callerOf(handler transport.ParcelHandler) *Exchange {
	x := New()
	x.Start(Cluster{Self: "n1", Sessions: func() map[string]cluster.Peer {
		return map[string]cluster.Peer{"n2": directPeer{handler: handler}}
	}})
	return x
}

func TestRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := New()
		server.Handle("fail", func(context.Context, string, []byte) ([]byte, error) { return nil, errors.New("on purpose") })
		server.Handle("slow", func(ctx context.Context, _ string, _ []byte) ([]byte, error) { <-ctx.Done(); return nil, nil })
		server.HandleInline("large", func(context.Context, string, []byte) ([]byte, error) { return make([]byte, MaxBytes+1), nil })
		handler := server.Intercept(nil)
		refuses := func(service string, request []byte, want string) {
			t.Helper()
			if _, err := callerOf(handler).Call(t.Context(), "n2", service, request, time.Second); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v; want %s", service, err, want)
			}
		}
		refuses("other", nil, ErrNoService.Error())
		refuses("fail", nil, "on purpose")
		refuses("fail", make([]byte, MaxBytes+1), "the request has")
		refuses("large", nil, "the response has")
		refuses("slow", nil, ErrUnreachable.Error())

		id := strings.Repeat("x", len(jobID{}))
		for message, want := range map[string]string{"x": "malformed", id + "\x09fail": "malformed", id: "restarted"} {
			if got := handler.Receive("n1", []byte(prefix+message)); !bytes.Contains(got, []byte(want)) {
				t.Errorf("%q: answer %q, want %s", message, got, want)
			}
		}

		for i := range maxJobs { // whose responses nobody collects
			server.serve("n1", jobID{byte(i)}, "fail", nil)
		}
		refuses("fail", nil, "too many")
		refuses("slow", nil, ErrUnreachable.Error()) // another service is not affected
		time.Sleep(keepAnswer)
		refuses("fail", nil, "on purpose")

		server.Close(t.Context())
		refuses("fail", nil, "shutting down")
	})
}
