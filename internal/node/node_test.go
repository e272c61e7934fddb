package node

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/activity"
	"github.com/murmurate/murmurate/internal/testkit"
)

// Peers reach a node as soon as it has joined, which is before it has all its parts. A service that is
// registered too early makes this test panic now and then, and fails it reliably under the race detector.
func TestStartingNodeAnswersPeersOnlyWhenWhole(t *testing.T) {
	for _, service := range []string{activity.Service, doctorService} {
		t.Run(service, func(t *testing.T) {
			for range 10 {
				o, err := Options{Label: "test", Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0"}.withDefaults()
				testkit.Must(t, err)
				n := newNode(o)

				answered := make(chan error, 1)
				go func() { answered <- callAsSoonAsServed(t.Context(), n, service) }()
				testkit.Must(t, n.start(t.Context()))
				err = <-answered
				testkit.Must(t, n.Close(context.Background()))
				testkit.Must(t, err)
			}
		})
	}
}

// callAsSoonAsServed sends a peer's request until n has the service, and then waits for the response.
func callAsSoonAsServed(ctx context.Context, n *Node, service string) error {
	const prefix = "\x00call1"
	const running, ok, noService = prefix + "\x00", prefix + "\x01", prefix + "\x03"
	poll := prefix + strings.Repeat("j", 16) // the job's ID
	request := fmt.Sprintf("%s%c%s{}", poll, len(service), service)
	port := n.calls.Intercept(nil)

	answer := noService
	for answer == noService && ctx.Err() == nil {
		answer = string(port.Receive("peer", []byte(request)))
	}
	for answer == running && ctx.Err() == nil {
		runtime.Gosched()
		answer = string(port.Receive("peer", []byte(poll)))
	}
	if !strings.HasPrefix(answer, ok) {
		return fmt.Errorf("the answer is %q", answer)
	}
	return nil
}
