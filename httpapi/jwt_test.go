package httpapi

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/murmurate/murmurate/httpapi/jwtclaims"
	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

var jwtSecret = []byte("a secret of sixteen bytes or more")

func signed(t testing.TB, method jwt.SigningMethod, key any, claims jwt.MapClaims) string {
	t.Helper()
	token, err := jwt.NewWithClaims(method, claims).SignedString(key)
	testkit.Must(t, err)
	return token
}

func tokenFor(t testing.TB, subject string) string {
	t.Helper()
	return signed(t, jwt.SigningMethodHS256, jwtSecret, jwt.MapClaims{"sub": subject})
}

func newTestJWT(t testing.TB, o jwtclaims.Options) *jwtclaims.Verifier {
	t.Helper()
	j, err := jwtclaims.New(o)
	testkit.Must(t, err)
	t.Cleanup(j.Close)
	return j
}

// claimsOf returns a request with the given header, as a middleware sees it.
func claimsOf(t testing.TB, j *jwtclaims.Verifier, h http.Header) policy.Claims {
	t.Helper()
	a, err := AttributesOf(&http.Request{Header: h}, WithJWT(j))
	testkit.Must(t, err)
	return a.(policy.Claims)
}

func bearerHeader(token string) http.Header { return http.Header{"Authorization": {"Bearer " + token}} }

func TestWhereTheTokenIs(t *testing.T) {
	t.Parallel()
	errSeveralTokens := errors.New("the request has several different credentials: send one token")
	ana := tokenFor(t, "ana")
	bob := tokenFor(t, "bob")
	for _, tt := range []struct {
		why, header, cookie string
		sent                http.Header
		want                string
		err                 error
	}{
		{"the default", "", "", bearerHeader(ana), "ana", nil},
		{"another spelling", "", "", http.Header{"Authorization": {" bEARER \t " + ana + " "}}, "ana", nil},
		{"absent", "", "", http.Header{}, "", nil},
		{"only the scheme", "", "", http.Header{"Authorization": {"Bearer"}}, "", nil},
		{"another scheme", "", "", http.Header{"Authorization": {"Basic YTpi"}}, "", nil},
		{"twice the same", "", "", http.Header{"Authorization": {"Bearer " + ana, "bearer " + ana}}, "ana", nil},
		{"two tokens", "", "", http.Header{"Authorization": {"Bearer " + ana, "Bearer " + bob}}, "", errSeveralTokens},
		{"after another scheme", "", "", http.Header{"Authorization": {"Basic YTpi", "Bearer " + bob}}, "", errSeveralTokens},
		{"a header", "x-token", "", http.Header{"X-Token": {ana}, "Authorization": {"Bearer " + bob}}, "ana", nil},
		{"a header with the scheme", "X-Token", "", http.Header{"X-Token": {"Bearer " + ana}}, "ana", nil},
		{"a cookie", "", "session", http.Header{"Cookie": {"a=b; session=" + ana}, "Authorization": {"Bearer " + bob}}, "ana", nil},
		{"an encoded cookie", "", "session", http.Header{"Cookie": {"session=Bearer%20" + ana}}, "ana", nil},
		{"a second cookie that net/http drops", "", "session", http.Header{"Cookie": {"session=" + ana, "session=" + bob + `\`}}, "", errSeveralTokens},
		{"two cookies", "", "session", http.Header{"Cookie": {"session=" + ana + "; session=" + bob}}, "", errSeveralTokens},
	} {
		j := newTestJWT(t, jwtclaims.Options{Secret: jwtSecret, Header: tt.header, Cookie: tt.cookie})
		for _, claims := range []policy.Claims{claimsOf(t, j, tt.sent), &request.Original{Gateway: &http.Request{Header: tt.sent}, JWT: newTokenSource(j)}} {
			if got, verified, err := claims.Claim("sub"); got != tt.want || verified != (got != "") || fmt.Sprint(err) != fmt.Sprint(tt.err) {
				t.Errorf("%s, %T: got %q, verified %v, %v", tt.why, claims, got, verified, err)
			}
		}
	}
}

func TestUnverifiedClaimsAreMarked(t *testing.T) {
	t.Parallel()
	j := newTestJWT(t, jwtclaims.Options{Unverified: true})
	if got, verified, err := claimsOf(t, j, bearerHeader(tokenFor(t, "ana"))).Claim("sub"); got != "ana" || verified || err != nil {
		t.Errorf("got %q, verified %v, %v", got, verified, err)
	}
}

func TestUpdateAppliesToLaterRequests(t *testing.T) {
	t.Parallel()
	var j jwtclaims.Verifier
	h := bearerHeader(tokenFor(t, "ana"))
	expect := func(claims policy.Claims, want, wantErr string) {
		t.Helper()
		if got, _, err := claims.Claim("sub"); got != want || !strings.Contains(fmt.Sprint(err), wantErr) {
			t.Errorf("got %q, %v; want %q, %s", got, err, want, wantErr)
		}
	}
	expect(claimsOf(t, &j, h), "", "<nil>")
	if j.Update(jwtclaims.Options{Secret: jwtSecret}) != nil || j.Update(jwtclaims.Options{Secret: []byte("short")}) == nil {
		t.Fatal("only the first update is valid")
	}
	inFlight := claimsOf(t, &j, h)
	expect(inFlight, "ana", "<nil>")
	if err := j.Update(jwtclaims.Options{Secret: []byte("the secret after the rotation")}); err != nil {
		t.Fatal(err)
	}
	expect(inFlight, "ana", "<nil>") // a request is verified once
	expect(claimsOf(t, &j, h), "", "bad signature")
}

// keyServer answers requests for a key set in memory.
type keyServer struct {
	keys    string
	delay   time.Duration
	fetches atomic.Int32
}

func (s *keyServer) RoundTrip(r *http.Request) (*http.Response, error) {
	s.fetches.Add(1)
	select {
	case <-time.After(s.delay):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	w.WriteString(s.keys)
	return w.Result(), nil
}

func TestRemoteKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		key := ed25519.NewKeyFromSeed(jwtSecret[:32])
		h := bearerHeader(signed(t, jwt.SigningMethodEdDSA, key, jwt.MapClaims{"sub": "ana"}))
		s := &keyServer{delay: time.Second, keys: `{"keys":[{"kty":"OKP","crv":"Ed25519","x":"` + base64.RawURLEncoding.EncodeToString(key[32:]) + `"}]}`}
		o := jwtclaims.Options{JWKSURL: "https://localhost/keys", Transport: s}
		start := time.Now()
		j := newTestJWT(t, o)
		_, _, err := (&request.Original{Gateway: &http.Request{Header: h}, JWT: newTokenSource(j)}).Claim("sub")
		if !errors.Is(err, policy.ErrCannotVerify) || time.Since(start) >= defaultGatewayWait {
			t.Errorf("a gateway got %v after %v", err, time.Since(start))
		}
		time.Sleep(2 * time.Second)
		testkit.Must(t, j.Update(o))
		j.Close()
		time.Sleep(time.Hour)
		if got, verified, err := claimsOf(t, j, h).Claim("sub"); got != "ana" || !verified || err != nil || s.fetches.Load() != 1 {
			t.Errorf("after Update and Close: %q, verified %v, %v, %d fetches", got, verified, err, s.fetches.Load())
		}
		for _, url := range []string{"https://localhost/a", "https://localhost/b"} { // the bubble fails if a goroutine is left
			if err := j.Update(jwtclaims.Options{JWKSURL: url, Transport: s}); err != nil {
				t.Fatal(err)
			}
		}
		if _, _, err := claimsOf(t, j, h).Claim("sub"); !errors.Is(err, policy.ErrCannotVerify) {
			t.Errorf("with the keys of another URL: %v", err)
		}
	})
}

func TestInvalidJWTOptions(t *testing.T) {
	t.Parallel()
	for want, o := range map[string]jwtclaims.Options{
		"Secret, PublicKey, JWKS or JWKSURL: one is required": {Issuer: "login"},
		"Unverified: cannot be combined":                      {Secret: jwtSecret, Unverified: true},
		"Secret: must have at least 16 bytes":                 {Secret: []byte("short")},
		"PublicKey: contains no PEM":                          {PublicKey: []byte("key.pem")},
		"JWKS: is not a JSON Web Key Set":                     {JWKS: []byte("{}")},
		"JWKSURL: must be a URL":                              {JWKSURL: "keys.json"},
		"Audience: must not":                                  {Unverified: true, Audience: []string{""}},
		"Leeway: must not":                                    {Unverified: true, Leeway: -1},
		"Header: must be":                                     {Unverified: true, Header: "Authorization: Bearer"},
		"Cookie: must be":                                     {Unverified: true, Cookie: "a=b"},
		"Cookie: cannot be combined":                          {Unverified: true, Header: "a", Cookie: "b"},
	} {
		if j, err := jwtclaims.New(o); j != nil || err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestInvalidJWTAndBodyOptions(t *testing.T) {
	t.Parallel()
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	for _, opt := range []Option{WithJWT(nil), WithJWT((*jwtclaims.Verifier)(nil)), WithBodyLimit(0), WithBodyLimit(1<<32 + 1)} {
		_, err := AttributesOf(r, opt)
		w := serve(Middleware(newFake(t, policy.Default()), ByMethod(), opt)(http.NotFoundHandler()), http.MethodGet, "/", "")
		if err == nil || w.Code != http.StatusInternalServerError || !strings.Contains(w.Body.String(), err.Error()) {
			t.Errorf("got %v, and %d %s", err, w.Code, w.Body)
		}
	}
}
