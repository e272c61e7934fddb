package clients

import (
	"bytes"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// grpcStatusOf makes a gRPC call over HTTP/2 without TLS. It returns the status
// where gRPC clients look for it: in a HEADERS frame that ends the stream.
func grpcStatusOf(t *testing.T, addr, method string) string {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	testkit.Must(t, err)
	defer conn.Close()
	testkit.Must(t, conn.SetDeadline(time.Now().Add(harness.Patience)))

	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for _, h := range [][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":authority", addr}, {":path", method},
		{"content-type", "application/grpc"}, {"te", "trailers"},
	} {
		testkit.Must(t, encoder.WriteField(hpack.HeaderField{Name: h[0], Value: h[1]}))
	}
	_, err = io.WriteString(conn, http2.ClientPreface)
	testkit.Must(t, err)
	framer := http2.NewFramer(conn, conn)
	framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	testkit.Must(t, framer.WriteSettings())
	testkit.Must(t, framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndHeaders: true}))
	testkit.Must(t, framer.WriteData(1, true, make([]byte, 5))) // an empty message

	for {
		frame, err := framer.ReadFrame()
		testkit.Must(t, err)
		switch frame := frame.(type) {
		case *http2.MetaHeadersFrame:
			if status := frame.PseudoValue("status"); status != "" && status != "200" {
				t.Fatalf("HTTP status %s, want 200", status)
			}
			for _, h := range frame.Fields {
				if h.Name == "grpc-status" && frame.StreamEnded() {
					return h.Value
				}
			}
			if frame.StreamEnded() {
				return ""
			}
		case *http2.DataFrame:
			if frame.StreamEnded() {
				return ""
			}
		}
	}
}

// A denied gRPC call ends with RESOURCE_EXHAUSTED.
func TestGatewaysDenyGRPCCalls(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const config = "policies: [{name: all, match: {path: /**}, key: [global], limits: [{algorithm: sliding_log, rate: 1/h}]}]"
	withHTTP2 := strings.NewReplacer("listen 127.0.0.1:8000;", "listen 127.0.0.1:8000 http2;")
	for _, g := range harness.Gateways {
		t.Run(g.Name, func(t *testing.T) {
			t.Parallel()
			program := harness.Find(t, g.Name)
			limiter := harness.Start(t, harness.Setup{Name: g.Name, Args: []string{"--config", harness.TempFile(t, config)}})
			limiter.AwaitReady()
			addr := g.Start(t, program, harness.Application(t, new(atomic.Int64), ""), limiter.HTTP, withHTTP2)
			harness.Request(t, limiter.HTTP, "GET", "/gateway/a") // uses up the limit
			if got := grpcStatusOf(t, addr, "/shop.Orders/List"); got != "8" {
				t.Errorf("grpc-status %q, want 8", got)
			}
		})
	}
}
