package routers

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
)

// callConnect makes a unary and a streaming call to h, and returns their errors.
func callConnect(t *testing.T, h http.Handler, opts ...connecthttp.Option) []error {
	t.Helper()
	server := httptest.NewServer(h)
	defer server.Close()
	c := connect.NewClient(connecthttp.NewTransport(server.Client(), server.URL, opts...))
	// Only a call without side effects may be sent as a GET.
	spec := connect.Spec{Procedure: "/test.Service/Call", IdempotencyLevel: connect.IdempotencyNoSideEffects}

	spec.StreamType = connect.StreamTypeUnary
	unary := c.CallUnary(t.Context(), spec, new(emptypb.Empty), new(emptypb.Empty))

	spec.StreamType = connect.StreamTypeServer
	stream := testkit.Value(c.CallServerStream(t.Context(), spec, new(emptypb.Empty)))
	defer stream.Close()
	return []error{unary, stream.Receive(new(emptypb.Empty))}
}

func wantCode(t *testing.T, errs []error, want connect.Code) {
	t.Helper()
	for i, err := range errs {
		got, ok := errors.AsType[*connect.Error](err)
		if !ok || got.Code() != want || !got.IsRemote() {
			t.Errorf("call %d: got %v, want %v", i, err, want)
		}
	}
}

func TestDeniedConnectCall(t *testing.T) {
	t.Parallel()
	node, _ := loggingNode(t)
	denyAll := node.Limit("0/min")(http.HandlerFunc(welcome))
	for name, opts := range map[string][]connecthttp.Option{
		"binary":   nil,
		"JSON":     {connecthttp.WithProtoJSON()},
		"GET":      {connecthttp.WithHTTPGet()},
		"gRPC-Web": {connecthttp.WithGRPCWeb()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantCode(t, callConnect(t, denyAll, opts...), connect.CodeResourceExhausted)
		})
	}
}

func TestMisconfiguredMiddlewareAnswersAConnectCall(t *testing.T) {
	t.Parallel()
	node, _ := loggingNode(t)
	broken := httpapi.Middleware(node, httpapi.Key{})(http.HandlerFunc(welcome))
	wantCode(t, callConnect(t, broken), connect.CodeInternal)
}

// The Node.js and Python middleware send what /v1/admit returns as text.
func TestConnectCallThatAdmitDenies(t *testing.T) {
	t.Parallel()
	url := daemon(t)
	for length := 1; length <= 64; length += 9 { // the name decides the length of the stream's message
		relay := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var headers [][2]string
			for name := range r.Header {
				headers = append(headers, [2]string{name, r.Header.Get(name)})
			}
			call := testkit.Value(json.Marshal(map[string]any{
				"rate": "0/min", "name": strings.Repeat("a", length),
				"request": map[string]any{"method": r.Method, "path": r.URL.Path, "peer": "192.0.2.1", "headers": headers},
			}))
			response := testkit.Value(http.Post(url+"/v1/admit", "application/json", bytes.NewReader(call)))
			defer response.Body.Close()
			var answer struct {
				Status  int
				Headers [][2]string
				Body    string
			}
			if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
				t.Error(err)
			}
			for _, header := range answer.Headers {
				w.Header().Add(header[0], header[1])
			}
			w.WriteHeader(answer.Status)
			_, _ = io.WriteString(w, answer.Body)
		})
		wantCode(t, callConnect(t, relay, connecthttp.WithProtoJSON()), connect.CodeResourceExhausted)
	}
}
