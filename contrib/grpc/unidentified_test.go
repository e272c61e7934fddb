package murmurategrpc_test

import (
	"context"
	"log/slog"
	"testing"

	"google.golang.org/grpc/metadata"

	"github.com/murmurate/murmurate"
	murmurategrpc "github.com/murmurate/murmurate/contrib/grpc"
	"github.com/murmurate/murmurate/httpapi"
)

// lineLog passes each line of a log to the test.
type lineLog chan string

func (l lineLog) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestCallsWithoutAKeyCountByAddress(t *testing.T) {
	t.Parallel()
	node, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close(context.Background()) })
	log := make(lineLog, 10)
	conn := serve(t, murmurategrpc.UnaryServerInterceptor(node, byKey, httpapi.WithLogger(slog.New(slog.NewTextHandler(log, nil)))))

	invoke(metadata.AppendToOutgoingContext(t.Context(), "x-api-key", "k"), conn, "Say", "hello")
	if len(log) != 0 {
		t.Fatalf("a call with a key has logged %s", <-log)
	}
	invoke(t.Context(), conn, "Say", "hello")
	invoke(t.Context(), conn, "Say", "hello")
	if len(log) != 0 {
		t.Errorf("calls without a key have logged %s", <-log)
	}
	if d, err := node.Peek(t.Context(), "default", "ip=127.0.0.1/32"); err != nil || d.Remaining != 98 {
		t.Errorf("the peer's address has %d calls left (%v), want 98", d.Remaining, err)
	}
}
