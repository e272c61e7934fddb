package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

func TestGRPCStatus(t *testing.T) {
	t.Parallel()
	const exceeded = "limit exceeded: api; try again in 7 s"
	own := policy.Denial{Body: "Slow down.", Headers: []policy.Field{{Name: "X-Plan", Value: "free"}}}
	for _, c := range []struct {
		name                string
		node                Node
		toGateway           int
		code, message, plan string
	}{
		{"denied", denying(t, 0, policy.Denial{}), 429, "8", exceeded, ""},
		{"deny_status 403", denying(t, 403, policy.Denial{}), 429, "8", exceeded, ""},
		{"deny_status 503", denying(t, 503, policy.Denial{}), 429, "8", exceeded, ""},
		{"own denial", denying(t, 0, own), 429, "8", exceeded, "free"},
		{"undecided", unreachable(t), 503, "14", "the capacity to count is reduced for now, so less is admitted: api; try again in 1 s", ""},
		{"bad token", badToken(t), 401, "16", "token: has expired", ""},
	} {
		for sent, contentType := range map[string]string{
			"application/grpc":                "application/grpc",
			"Application/gRPC+proto; a=b":     "application/grpc+proto",
			"application/grpc+thrift":         "application/grpc",
			"application/grpc-web+json":       "application/grpc-web+json",
			"application/grpc-web-text":       "application/grpc-web-text",
			"application/grpc-web-text+proto": "application/grpc-web-text+proto",
		} {
			for _, door := range frontDoors {
				status := http.StatusOK
				if door.gateway {
					status = c.toGateway
				}
				w := door.send(c.node, nil, "POST", "/a.B/C", "Content-Type", sent)
				wantResponse(t, door.name+", "+c.name, w, status,
					"Content-Type", contentType, "Grpc-Status", c.code, "Grpc-Message", c.message, "X-Plan", c.plan, "Cache-Control", "no-store")
				if w.Body.Len() > 0 {
					t.Errorf("%s, %s: body %q", door.name, c.name, w.Body)
				}
			}
		}
	}
}

func TestGRPCStatusOfOtherResponses(t *testing.T) {
	t.Parallel()
	grpc := []string{"Content-Type", "application/grpc"}
	for _, door := range frontDoors {
		wantResponse(t, "admitted", door.send(newFake(t), nil, "POST", "/a", grpc...), 200, "Grpc-Status", "")
		wantResponse(t, "not gRPC", door.send(denying(t, 0, policy.Denial{}), nil, "POST", "/a", "Content-Type", "application/grpcs"), 429, "Grpc-Status", "")
		wantResponse(t, "not a call", door.send(denying(t, 0, policy.Denial{}), nil, "GET", "/a", grpc...), 429)
	}
	wantResponse(t, "bad request", frontDoor{}.send(badAttribute(t), nil, "POST", "/a", grpc...), 200, "Grpc-Status", "3")
	wantResponse(t, "misused", frontDoor{}.send(newFake(t), []string{"null"}, "POST", "/a", grpc...), 200, "Grpc-Status", "13")

	nginx := []string{"Content-Type", "application/grpc", deny5xxHeader, "403"}
	w := serve(New(Options{Node: denying(t, 0, policy.Denial{Body: "a"})}).Public(), "GET", "/gateway?deny_status=403", "", nginx...)
	wantResponse(t, "nginx", w, 403, "Grpc-Status", "8", gatewayStatus, "429", gatewayBodyHeader, "")
	w = serve(New(Options{Node: unreachable(t)}).Public(), "GET", "/gateway?deny_status=403", "", nginx...)
	wantResponse(t, "nginx, undecided", w, 403, "Grpc-Status", "14", gatewayStatus, "503")
}

// A client reads the status from the headers only if they end the stream.
func TestGRPCDenialIsTrailersOnly(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(Middleware(denying(t, 0, policy.Denial{}), ByHost())(nothing))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	resp, err := server.Client().Post(server.URL, "application/grpc", strings.NewReader("\x00\x00\x00\x00\x00"))
	testkit.Must(t, err)
	defer resp.Body.Close()
	if resp.ProtoMajor != 2 || resp.StatusCode != http.StatusOK || resp.Header.Get("Grpc-Status") != "8" || resp.ContentLength != 0 {
		t.Errorf("%s %d, length %d, headers %v", resp.Proto, resp.StatusCode, resp.ContentLength, resp.Header)
	}
}
