package server

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"
)

// exchange sends a request on c, and returns the response with its body.
func exchange(t *testing.T, c net.Conn, request string) (*http.Response, string) {
	t.Helper()
	c.SetDeadline(time.Now().Add(patience))
	io.WriteString(c, request)
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatalf("%q: %v", request, err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response, string(text)
}

func dialTest(t *testing.T, addr net.Addr) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", addr.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func rawPost(target, body, headers string) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: localhost\r\n%sContent-Length: %d\r\n\r\n%s", target, headers, len(body), body)
}

func TestHotRoutesTakeTheFastPath(t *testing.T) {
	t.Parallel()
	l, err := bind(t.Context(), "http", anyPort, "")
	if err != nil {
		t.Fatal(err)
	}
	f := newFront(slog.New(slog.DiscardHandler), 0)
	f.serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, "%T", w) }), nil)
	defer f.shutdown(t.Context())
	c := dialTest(t, l.Addr())
	for path, want := range map[string]bool{
		"/v1/check": true, "/v1/check/batch": true, "/gateway": true, "/gateway/a/b?c": true,
		"/v1/acquire": true, "/v1/renew": true, "/v1/release": true, "/v1/settle": true,
		"/readyz": false, "/v1/restore": false, "/gateways": false, "/debug/pprof/profile": false,
	} {
		if _, writer := exchange(t, c, rawPost(path, body, "")); strings.Contains(writer, "httploop") != want {
			t.Errorf("%s was given a %s", path, writer)
		}
	}
}

// The tests of package httploop compare the protocol in depth. This one compares real nodes.
func TestListenerAnswersAsTheHandlerDoes(t *testing.T) {
	t.Parallel()
	const (
		config = "  check_tokens: [0123456789abcdef0123456789abcdef]\n" +
			"policies: [{name: default, limits: [{name: all, algorithm: token_bucket, rate: 2/year}]}]\n"
		token = "Authorization: Bearer 0123456789abcdef0123456789abcdef\r\nX-Murmurate-Token: 0123456789abcdef0123456789abcdef\r\n"
	)
	reference := httptest.NewServer(startTestServer(t, config).Handler())
	defer reference.Close()
	slow := dialTest(t, reference.Listener.Addr())
	fast := dialTest(t, startTestServer(t, config).http.Addr())
	times := regexp.MustCompile(`\d{5,}`)
	for _, request := range []string{
		rawPost("/v1/check", body, ""), rawPost("/v1/check", "{", token), rawPost("/v1/check?x=1", body, token),
		rawPost("/v1/check/batch", `{"checks":[`+body+`,{}]}`, token), rawPost("/v1/acquire", body, token),
		rawPost("/v1/release", `{"lease":"x"}`, token), rawPost("/v1/settle", `{"receipt":"x","cost":1}`, token),
		rawPost("/v1/check", body, token), rawPost("/gateway", "", ""), rawPost("/gateway/a%2Fb", "text", token),
		rawPost("/gateway", "", token), rawPost("/gateway?deny_status=403", "", token), rawPost("/gateway", "text", token+"Accept: text/html\r\n"),
	} {
		var answers [2]string
		for i, c := range []net.Conn{fast, slow} {
			response, text := exchange(t, c, request)
			response.Header.Del("Date")
			answers[i] = times.ReplaceAllString(fmt.Sprintln(response.Status, response.Header, text), "TIME")
		}
		if answers[0] != answers[1] {
			t.Errorf("%q\n got %s\nwant %s", request, answers[0], answers[1])
		}
	}
}

func TestGatewayAnswersBeforeTheBodyArrives(t *testing.T) {
	t.Parallel()
	c := dialTest(t, startTestServer(t, "").http.Addr())
	for _, request := range []string{strings.TrimSuffix(rawPost("/gateway", "text", ""), "xt"), "xt" + rawPost("/v1/check", body, "")} {
		if response, _ := exchange(t, c, request); response.StatusCode != http.StatusOK {
			t.Errorf("%q: %s", request, response.Status)
		}
	}
}
