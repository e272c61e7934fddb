package graceful

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"
)

// slowNode records its calls, and never finishes its handoff within Drain.
type slowNode struct {
	failed   chan error
	closeErr error
	calls    []string
}

func (n *slowNode) Failed() <-chan error { return n.failed }

func (n *slowNode) Drain() error {
	n.calls = append(n.calls, "Drain")
	return context.DeadlineExceeded
}

func (n *slowNode) Close() error {
	n.calls = append(n.calls, "Close")
	return n.closeErr
}

func TestFailedNodeStopsTheServer(t *testing.T) {
	failure := errors.New("another node has this name")
	node := &slowNode{failed: make(chan error, 1), closeErr: errors.New("disk full")}
	node.failed <- failure
	err := Serve(t.Context(), node, &http.Server{Addr: "127.0.0.1:0"}, Options{})
	if !errors.Is(err, failure) || !errors.Is(err, node.closeErr) {
		t.Errorf("got %v, want the failure and the error of Close", err)
	}
}

func TestOwnShutdownAndSlowHandoffAreNoErrors(t *testing.T) {
	node := new(slowNode)
	srv := &http.Server{Addr: "127.0.0.1:0"}
	go srv.Shutdown(t.Context())
	err := Serve(t.Context(), node, srv, Options{})
	if err != nil || !slices.Equal(node.calls, []string{"Drain", "Close"}) {
		t.Errorf("got %v after %v", err, node.calls)
	}
}
