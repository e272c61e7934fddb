package httpapi

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var ownDenial = policy.Denial{
	Body: `{"in":{{retry_after}},"at":"{{method}} {{path}}",` + "\n" + `"by":{{policy}},"status":{{status}}}`,
	Headers: []policy.Field{
		{Name: "x-left", Value: "{{remaining}} of {{limit}} for {{reset}}"}, {Name: "X-Wait", Value: "{{retry_after}}"},
		{Name: "Link", Value: "</a>"}, {Name: "link", Value: "</b>"},
	},
}

func TestCustomDenial(t *testing.T) {
	t.Parallel()
	for _, door := range frontDoors {
		for method, sent := range map[string]bool{"POST": true, "HEAD": false} {
			body := `{"in":7,"at":"` + method + ` /a%22b%27",` + "\n" + `"by":"api","status":402}`
			w := door.send(denying(t, 402, ownDenial), nil, method, "/a%22b'?secret=1")
			h := w.Header()
			wantResponse(t, door.name, w, 402, "Content-Type", "application/json", "Content-Length", strconv.Itoa(len(body)),
				"X-Content-Type-Options", "nosniff", "Cache-Control", "no-store", "Retry-After", "7", "X-Wait", "7", "Link", "</a> | </b>",
				"X-Left", "0 of "+h.Get("RateLimit-Limit")+" for "+h.Get("RateLimit-Reset"), gatewayBodyHeader, "")
			if got := w.Body.String(); (sent && got != body) || (!sent && got != "") {
				t.Errorf("%s, %s: body %q", door.name, method, got)
			}
		}
		wantResponse(t, door.name+", admitted", door.send(newFake(t, policy.Policy{Name: "api", Limits: bucket("", 5), Deny: ownDenial}), nil, "GET", "/"),
			200, "Link", "")
	}
}

func TestCustomDenialWithoutBody(t *testing.T) {
	t.Parallel()
	deny := policy.Denial{ContentType: "application/json", Headers: []policy.Field{{Name: "Retry-After", Value: "60"}, {Name: "Vary", Value: "Accept"}}}
	for _, door := range frontDoors {
		w := door.send(denying(t, 0, deny), appOnly, "GET", "/")
		wantResponse(t, door.name, w, 429, "Content-Type", "application/json", "Retry-After", "60", "Vary", "Origin | Accept")
		if p := decoded[response.Problem](t, w); p.Type != response.QuotaExceeded {
			t.Errorf("%s: %+v", door.name, p)
		}
	}
}

func TestCustomDenialWhenWaitingDoesNotHelp(t *testing.T) {
	t.Parallel()
	n := denying(t, 0, ownDenial)
	n.results[0].RetryAfter = limiter.Never
	for _, door := range frontDoors {
		w := door.send(n, nil, "GET", "/")
		wantResponse(t, door.name, w, 429, "Retry-After", "", "X-Wait", "", "Link", "</a> | </b>")
		if !strings.HasPrefix(w.Body.String(), `{"in":null,`) {
			t.Errorf("%s: body %q", door.name, w.Body)
		}
	}
}

func TestCustomDenialIsNotForOutages(t *testing.T) {
	t.Parallel()
	n := unreachable(t)
	n.set = newFake(t, policy.Policy{Name: "api", Limits: bucket("", 5), OnUnreachable: policy.Deny, Deny: ownDenial}).set
	for _, door := range frontDoors {
		wantResponse(t, door.name, door.send(n, nil, "GET", "/"), 503, "Content-Type", response.ProblemMediaType, "Link", "")
	}
}

func TestCustomDenialAgreesWithRetryAfter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(300 * time.Millisecond)
		for range 50 {
			h := serve(Middleware(denying(t, 0, ownDenial), ByHost(), WithJitter(response.MaxJitter))(nothing), "GET", "/", "").Header()
			if h.Get("X-Wait") != h.Get("Retry-After") {
				t.Fatalf("headers %v", h)
			}
		}
		w := serve(Middleware(denying(t, 0, ownDenial), ByHost(), WithRetryAfterDate())(nothing), "GET", "/", "")
		wantResponse(t, "as a date", w, 429, "X-Wait", "7", "Retry-After", "Sat, 01 Jan 2000 00:00:08 GMT")
	})
}

func TestWithDeniedReplacesTheCustomBody(t *testing.T) {
	t.Parallel()
	own := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	h := Middleware(denying(t, 0, ownDenial), ByHost(), WithDenied(own), WithCORS(appOrigin))(nothing)
	for _, contentType := range []string{"text/plain", "application/grpc"} {
		w := serve(h, "POST", "/", "", "Origin", appOrigin, "Content-Type", contentType)
		wantResponse(t, contentType, w, 418, "X-Wait", "7", response.AllowOrigin, appOrigin, "Content-Type", "", "Grpc-Status", "")
	}
}

func TestCustomDenialFollowsThePolicies(t *testing.T) {
	t.Parallel()
	n := denying(t, 0, policy.Denial{Body: "old"})
	a := New(Options{Node: n})
	if w := serve(a.Public(), "GET", "/gateway", ""); w.Body.String() != "old" {
		t.Errorf("body %q before a reload", w.Body)
	}
	n.set = denying(t, 0, policy.Denial{Body: "new"}).set
	if w := serve(a.Public(), "GET", "/gateway", ""); w.Body.String() != "new" {
		t.Errorf("body %q after a reload", w.Body)
	}
}

func TestGatewayRepeatsTheBodyForNginx(t *testing.T) {
	t.Parallel()
	const detail = `"limit exceeded: api; try again in 7 s"`
	const document = `{"type":"` + response.QuotaExceeded + `","title":"Quota Exceeded","status":429,"detail":` + detail +
		`,"violated-policies":["api"],"error":{"message":` + detail + `}}`
	for body, want := range map[string]string{"Slow\ndown, {{status}}.": "Slow down, 429.", "": document, strings.Repeat("a", 8<<10): ""} {
		w := serve(New(Options{Node: denying(t, 0, policy.Denial{Body: body}), Fields: bothDialects}).Public(), "GET", "/gateway?deny_status=403", "")
		wantResponse(t, "nginx", w, 403, gatewayBodyHeader, want)
		if w.Header().Get("RateLimit-Policy") == "" {
			t.Error("RateLimit-Policy was dropped")
		}
	}
}

// No client can make the headers exceed a gateway's buffer, even under the largest policy.
func TestGatewayHeadersFit(t *testing.T) {
	t.Parallel()
	p := policy.Policy{Name: strings.Repeat("p", 64), Deny: policy.Denial{
		Body: "{{path}}", Headers: []policy.Field{{Name: strings.Repeat("n", 450), Value: strings.Repeat("{{path}}", 6)}},
	}}
	for i := range response.MaxShown {
		p.Limits = append(p.Limits, bucket(fmt.Sprintf("l%063d", i), 1_000_000)...)
	}
	h := New(Options{Node: denied(t, p), Fields: Fields{Dialects: []Dialect{IETF12, Legacy, X}}, CORSOrigins: appOnly}).Public()
	for _, contentType := range []string{"text/plain", "application/grpc"} {
		w := serve(h, "OPTIONS", "/gateway?deny_status=403", "", "X-Forwarded-Uri", strings.Repeat("/a", 4000), "Content-Type", contentType,
			"Origin", appOrigin, response.RequestMethod, "PUT", "Access-Control-Request-Headers", strings.Repeat("h", response.MaxEchoBytes-3))
		wantResponse(t, contentType, w, 403, allowMethods, "PUT", "Retry-After", "7")
		var head strings.Builder
		testkit.Must(t, w.Header().Write(&head))
		if size := head.Len() + len("HTTP/1.1 403 Forbidden\r\nDate: Sat, 01 Jan 2000 00:00:00 GMT\r\n\r\n"); size > 8<<10 {
			t.Errorf("%s: %d bytes of headers", contentType, size)
		}
	}
}
