//go:build amd64 || arm64

package socket

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestHangUpIsSeenBehindUnreadInput(t *testing.T) {
	server, client := pair(t)
	ctx := WithConn(t.Context(), server)
	send(t, client, "request")
	if hungUp, known := HungUp(ctx); hungUp || !known {
		t.Fatalf("an open connection: hung up %t, known %t", hungUp, known)
	}
	client.Close()
	testkit.Eventually(t, "the hang-up", func() bool {
		hungUp, _ := HungUp(ctx)
		return hungUp
	})
	if _, known := HungUp(t.Context()); known {
		t.Error("known without a connection")
	}
}
