package envoy_test

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/server/envoy"
)

const jsonRequest = `{"domain": "d", "descriptors": [{"entries": [{"key": "a", "value": "1"}]}], "hitsAddend": 2}`

// post sends body to /json with pairs of header names and values, and compares the status and a
// part of the answer.
func (s *service) post(body io.Reader, code int, text string, headers ...string) *httptest.ResponseRecorder {
	s.t.Helper()
	w := httptest.NewRecorder()
	r := httptest.NewRequestWithContext(s.t.Context(), http.MethodPost, "/json", body)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	s.server.ServeJSON(w, r)
	got := w.Body.String()
	if compact := new(bytes.Buffer); json.Compact(compact, w.Body.Bytes()) == nil {
		got = compact.String()
	}
	if w.Code != code || !strings.Contains(got, text) {
		s.t.Errorf("got %d %s\nwant %d %s", w.Code, got, code, text)
	}
	return w
}

func TestHTTPJSONAnswers200Or429InProtobufJSON(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		time.Sleep(23 * time.Second)
		w := s.post(strings.NewReader(jsonRequest), 200,
			`{"overallCode":"OK","statuses":[{"code":"OK","currentLimit":{"requestsPerUnit":2,"unit":"MINUTE"},"durationUntilReset":"37s"}]}`)
		if got := w.Header().Get("Content-Type"); got != "application/json" {
			t.Errorf("Content-Type is %q", got)
		}
		s.post(strings.NewReader(jsonRequest), 429, `"overallCode":"OVER_LIMIT"`)
		s.expect("OVER: OVER 0/2", costing("a=1", 0)) // gRPC has the same counters
	})
}

func TestHTTPLimitHeadersAppearOnlyInTheBody(t *testing.T) {
	run(t, envoy.Settings{ResponseHeaders: true}, twoLimits, func(t *testing.T, s *service) {
		w := s.post(strings.NewReader(jsonRequest), 200, `"responseHeadersToAdd":[{"key":"RateLimit-Limit","value":"2"}`)
		if got := w.Header().Get("RateLimit-Limit"); got != "" {
			t.Errorf("RateLimit-Limit is %q", got)
		}
	})
}

func TestHTTPBadInputAndFailuresAre400(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		for body, text := range map[string]string{
			``:                           "not a RateLimitRequest",
			`{"domain": "d"} x`:          "not a RateLimitRequest",
			`{"domian": "d"}`:            "domian",
			`{}`:                         "domain must not be empty",
			`{"domain": "d"}`:            "descriptor list must not be empty",
			strings.Repeat("[", 200_000): "not a RateLimitRequest",
			`{"domain": "d", "descriptors": [{"limit": {}}]}`:                        "unknown unit",
			`{"domain": "d", "descriptors": [` + strings.Repeat("{},", 512) + `{}]}`: "at most 512",
			`{"` + "\u202e\u009b" + strings.Repeat("x", 9000) + `": 1}`:              `\u202e\u009b`,
		} {
			if w := s.post(strings.NewReader(body), 400, text); w.Body.Len() > 400 {
				t.Errorf("the error has %d bytes", w.Body.Len())
			}
		}
		s.server.SetRules(nil)
		s.post(strings.NewReader(jsonRequest), 400, "no rate limit configuration loaded")
	})
}

func TestHTTPOversizedAndEndlessBodiesAre413(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		s.post(strings.NewReader(jsonRequest+strings.Repeat(" ", 256<<10)), 413, "262144 bytes")
		s.post(rand.NewChaCha8([32]byte{}), 413, "262144 bytes")
	})
}

func TestHTTPJSONChecksTokensAndOrigin(t *testing.T) {
	run(t, envoy.Settings{Tokens: access.ShortForms(nil, []string{"secret"})}, twoLimits, func(_ *testing.T, s *service) {
		s.post(strings.NewReader(jsonRequest), 401, "a token is required")
		s.post(strings.NewReader(jsonRequest), 401, "invalid token", "Authorization", "Bearer wrong")
		s.post(strings.NewReader(jsonRequest), 403, "another origin", "Authorization", "Bearer secret", "Sec-Fetch-Site", "cross-site")
		s.post(strings.NewReader(jsonRequest), 200, "OK", "Authorization", "Bearer secret")
		s.post(strings.NewReader(jsonRequest), 429, "OVER_LIMIT", "Authorization", "Bearer wrong", "X-Murmurate-Token", "secret")
	})
}

func TestHTTPHealthcheckIsOKOrAnEmpty500(t *testing.T) {
	run(t, envoy.Settings{Tokens: access.ShortForms(nil, []string{"secret"})}, twoLimits, func(t *testing.T, s *service) {
		check := func(code int, body string) {
			t.Helper()
			w := httptest.NewRecorder()
			s.server.ServeHealthcheck(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/healthcheck", nil))
			if w.Code != code || w.Body.String() != body {
				t.Errorf("got %d %q, want %d %q", w.Code, w.Body, code, body)
			}
		}
		check(200, "OK")
		s.server.Drain()
		check(500, "")
	})
}
