package clients

import (
	"fmt"
	"io"
	"net/http/httptest"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A WebSocket works through every gateway. Its handshake counts as one request,
// and its messages do not count.
func TestGatewaysPassWebSockets(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, g := range harness.Gateways {
		t.Run(g.Name, func(t *testing.T) {
			t.Parallel()
			app := httptest.NewServer(websocket.Handler(func(ws *websocket.Conn) { _, _ = io.Copy(ws, ws) }))
			defer app.Close()
			addr, _ := startBehind(t, &g, behind, app.Listener.Addr().String())
			for i := range 3 {
				ws, err := websocket.Dial("ws://"+addr+"/chat", "", "http://"+addr)
				if err != nil {
					t.Fatalf("connection %d: %v", i+1, err)
				}
				if err := ws.SetDeadline(time.Now().Add(harness.Patience)); err != nil {
					t.Fatal(err)
				}
				for j := range 5 {
					sent := fmt.Sprint("message ", j)
					echoed := ""
					if err := websocket.Message.Send(ws, sent); err != nil {
						t.Fatal(err)
					}
					if err := websocket.Message.Receive(ws, &echoed); err != nil || echoed != sent {
						t.Fatalf("sent %q, received %q: %v", sent, echoed, err)
					}
				}
				_ = ws.Close()
			}
			got := harness.RawRequest(t, addr, "/chat", addr, "Connection: Upgrade", "Upgrade: websocket",
				"Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==", "Origin: http://"+addr)
			if got != 429 {
				t.Errorf("the fourth handshake: status %d, want 429", got)
			}
		})
	}
}
