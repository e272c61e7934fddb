package httpapi_test

import (
	"bytes"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/httpapi/jwtclaims"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var signingSecret = []byte("a secret of sixteen bytes or more")

func bearerOf(secret []byte, claims jwt.MapClaims) string {
	return "Bearer " + testkit.Value(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret))
}

func keyedBy(count int64, key ...string) policy.Policy {
	p := bucket("api", count)
	p.Key = key
	return p
}

// tokenDoors are the three ways in which a request with an Authorization header is checked.
var tokenDoors = map[string]func(t *testing.T, p policy.Policy, j *jwtclaims.Verifier) func(authorization string) *httptest.ResponseRecorder{
	"middleware": func(t *testing.T, p policy.Policy, j *jwtclaims.Verifier) func(string) *httptest.ResponseRecorder {
		h := httpapi.Middleware(alone(t, p), byKey, httpapi.WithJWT(j))(ok)
		return func(authorization string) *httptest.ResponseRecorder { return send(h, "Authorization", authorization) }
	},
	"gateway": func(t *testing.T, p policy.Policy, j *jwtclaims.Verifier) func(string) *httptest.ResponseRecorder {
		h := httpapi.New(httpapi.Options{Node: alone(t, p), JWT: j, Fields: legacyFields}).Handler()
		return func(authorization string) *httptest.ResponseRecorder {
			return httpapi.Serve(h, http.MethodGet, "/gateway", "", "Authorization", authorization)
		}
	},
	"check": func(t *testing.T, p policy.Policy, j *jwtclaims.Verifier) func(string) *httptest.ResponseRecorder {
		h := httpapi.New(httpapi.Options{Node: alone(t, p), JWT: j, Fields: legacyFields}).Handler()
		return func(authorization string) *httptest.ResponseRecorder {
			body := fmt.Sprintf(`{"attributes":{"ip":"192.0.2.1","headers":{"authorization":%q}}}`, authorization)
			return httpapi.Serve(h, http.MethodPost, "/v1/check", body)
		}
	},
}

var legacyFields = httpapi.Fields{Dialects: []httpapi.Dialect{httpapi.Legacy}}

func TestLimitsByClaims(t *testing.T) {
	t.Parallel()
	p := keyedBy(10, "jwt:sub")
	p.Tiers = policy.Tiers{By: "jwt:https://example.com/plan", Sets: []policy.TierSet{{Name: "pro", Limits: bucket("", 100).Limits}}}
	p.Counts = []policy.CountFrom{{From: "jwt:limits.hour", Max: 1000}}
	ana := jwt.MapClaims{"sub": "ana"}
	for door, open := range tokenDoors {
		ask := open(t, p, testkit.Value(jwtclaims.New(jwtclaims.Options{Secret: signingSecret})))
		for _, step := range []struct{ why, authorization, remaining, refusal string }{
			{"ana", bearerOf(signingSecret, ana), "9", ""},
			{"forged", bearerOf([]byte("a guess"), ana), "", "bad signature"},
			{"expired", bearerOf(signingSecret, jwt.MapClaims{"sub": "ana", "exp": 1}), "", "expired"},
			{"opaque", "Bearer sk_live_123", "", "malformed"},
			{"another token of ana's", bearerOf(signingSecret, jwt.MapClaims{"sub": "ana", "jti": "2"}), "8", ""},
			{"a tier", bearerOf(signingSecret, jwt.MapClaims{"sub": "bob", "https://example.com/plan": "pro"}), "99", ""},
			{"a count", bearerOf(signingSecret, jwt.MapClaims{"sub": "eve", "limits": map[string]int{"hour": 500}}), "499", ""},
			{"no token", "", "9", ""},
		} {
			w := ask(step.authorization)
			if got := w.Header().Get("RateLimit-Remaining"); got != step.remaining || !strings.Contains(w.Body.String(), step.refusal) {
				t.Errorf("%s, %s: %d, remaining %q, %s", door, step.why, w.Code, got, w.Body)
			}
			want := http.StatusUnauthorized
			if door == "check" {
				want = http.StatusBadRequest // 401 would be about the caller's own token
			}
			if step.refusal != "" && (w.Code != want || strings.Contains(w.Body.String(), step.authorization[len("Bearer "):])) {
				t.Errorf("%s, %s: %d %s", door, step.why, w.Code, w.Body)
			}
		}
	}
}

func TestTokensAreCountedByAddressWithoutKeys(t *testing.T) {
	t.Parallel()
	issuer := httptest.NewServer(http.NotFoundHandler())
	defer issuer.Close()
	j := testkit.Value(jwtclaims.New(jwtclaims.Options{JWKSURL: issuer.URL}))
	defer j.Close()
	for door, open := range tokenDoors {
		ask := open(t, keyedBy(10, "jwt:sub"), j)
		for i, subject := range []string{"ana", "bob"} {
			token := testkit.Value(jwt.NewWithClaims(jwt.SigningMethodRS256, jwt.MapClaims{"sub": subject}).SigningString()) + ".c2ln"
			if w := ask("Bearer " + token); w.Code != http.StatusOK || w.Header().Get("RateLimit-Remaining") != fmt.Sprint(9-i) {
				t.Errorf("%s, %s: %d %v", door, subject, w.Code, w.Header())
			}
		}
	}
}

func TestLimitsByBodyField(t *testing.T) {
	t.Parallel()
	p := keyedBy(10, "lower(body:user)")
	p.Match.Path = "/login"
	echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Write(testkit.Value(io.ReadAll(r.Body))) })
	limited := httpapi.Middleware(alone(t, p), byKey)
	s := httptest.NewServer(limited(echo))
	defer s.Close()
	var form bytes.Buffer
	parts := multipart.NewWriter(&form)
	parts.WriteField("user", "ana")
	parts.Close()
	for _, step := range []struct{ why, contentType, body, remaining string }{
		{"JSON", "application/json", `{"user":"ana"}`, "9"},
		{"a form", "application/x-www-form-urlencoded", "user=Ana", "8"},
		{"multipart", parts.FormDataContentType(), form.String(), "7"},
		{"another user", "application/json", `{"user":"bob"}`, "9"},
		{"ambiguous", "application/json", `{"user":"eve","user":"EVE","user":"ana"}`, "9"},
		{"long", "application/json", `{"user":"ana","x":"` + strings.Repeat("x", 1<<20) + `"}`, "6"},
		{"too large", "application/json", `{"user":"ana","x":"` + strings.Repeat("x", 32<<20) + `"}`, "8"},
	} {
		chunked := io.MultiReader(strings.NewReader(step.body))
		response := testkit.Value(s.Client().Post(s.URL+"/login", step.contentType, chunked))
		if got := response.Header.Get("RateLimit-Remaining"); got != step.remaining || string(testkit.Value(io.ReadAll(response.Body))) != step.body {
			t.Errorf("%s: remaining %s, want %s, or the handler read another body", step.why, got, step.remaining)
		}
		response.Body.Close()
	}
	unread := strings.NewReader("user=ana")
	limited(ok).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/other", unread))
	if unread.Len() != len("user=ana") {
		t.Error("the body was read although no policy matched")
	}
}

// BenchmarkIdentity is a whole request through the middleware, for each source of its key.
func BenchmarkIdentity(b *testing.B) {
	j := testkit.Value(jwtclaims.New(jwtclaims.Options{Secret: signingSecret}))
	token := bearerOf(signingSecret, jwt.MapClaims{"sub": "ana", "scope": strings.Repeat("read ", 100)})
	for _, source := range []string{"header:X-Api-Key", "jwt:sub", "body:user"} {
		b.Run(source, func(b *testing.B) {
			h := httpapi.Middleware(alone(b, keyedBy(limiter.MaxCount, source)), byKey, httpapi.WithJWT(j))(ok)
			r := httptest.NewRequest(http.MethodPost, "/", nil)
			r.Header = http.Header{"X-Api-Key": {"ana"}, "Authorization": {token}, "Content-Type": {"application/json"}}
			w := httpapi.NewSink()
			body := new(strings.Reader)
			closer := io.NopCloser(body)
			b.ReportAllocs()
			for b.Loop() {
				clear(w.Header())
				body.Reset(`{"user":"ana","password":"correct horse battery staple"}`)
				r.Body = closer
				h.ServeHTTP(w, r)
			}
		})
	}
}
