package request

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

func TestRequestAttributes(t *testing.T) {
	t.Parallel()
	r := httptest.NewRequest(http.MethodPatch, "http://API.example.com:80/v1/a%2Fb/../c?q=x+y&q=2&empty=", nil)
	r.RemoteAddr = "[::ffff:10.0.0.1]:4000"
	r.Header = http.Header{
		"X-Api-Key": {"k", "other"}, "Cookie": {"session=s; session=t"}, "X-Forwarded-For": {"2001:db8:1:2:3::4"},
	}
	proxied := testkit.Value(NewClientAddress(ClientAddressOptions{TrustedProxies: []string{"10.0.0.0/8"}}))
	bare := &Attributes{Request: r}
	full := &Attributes{Request: r, Address: proxied, Custom: func(r *http.Request, name string) string { return name + " of " + r.Method }}
	for _, tt := range []struct{ what, got, want string }{
		{"method", bare.Method(), "PATCH"},
		{"host", bare.Host(), "API.example.com:80"},
		{"path", bare.Path(), "/v1/a%2Fb/../c"},
		{"query", bare.Query("q"), "x y"},
		{"query that is empty", bare.Query("empty"), ""},
		{"query that is not there", bare.Query("x"), ""},
		{"header", bare.Header("X-Api-Key"), "k"},
		{"cookie", bare.Cookie("session"), "s"},
		{"cookie that is not there", bare.Cookie("x"), ""},
		{"address key without option", bare.IPKey(), "unknown"},
		{"attribute without option", bare.Attr("plan"), ""},
		{"address", full.Addr().String(), "2001:db8:1:2:3::4"},
		{"address key", full.IPKey(), "2001:db8:1:2::/64"},
		{"raw query", bare.RawQuery(), "q=x+y&q=2&empty="},
		{"raw query behind a gateway", NewOriginal(r, gatewayPath, proxied).RawQuery(), "q=x+y&q=2&empty="},
		{"attribute", full.Attr("plan"), "plan of PATCH"},
	} {
		if tt.got != tt.want {
			t.Errorf("%s is %q, want %q", tt.what, tt.got, tt.want)
		}
	}
	if bare.Addr().IsValid() {
		t.Errorf("without option the address is %v", bare.Addr())
	}
	sameRepeats(t, &Attributes{Request: r}, "X-Api-Key", "q")
}

// sameRepeats checks what is behind the first of fields with two values, and
// of those that are there once or not at all.
func sameRepeats(t *testing.T, a policy.Attributes, header, query string) {
	t.Helper()
	if got := a.Repeats(policy.KeyHeader, header); len(got) != 1 || got[0] != "other" {
		t.Errorf("repeats of the header: %q", got)
	}
	if got := a.Repeats(policy.KeyQuery, query); len(got) != 1 || got[0] != "2" {
		t.Errorf("repeats of the parameter: %q", got)
	}
	if got := append(a.Repeats(policy.KeyHeader, "X-Forwarded-For"), a.Repeats(policy.KeyQuery, "no")...); len(got) != 0 {
		t.Errorf("repeats of what is there once, or not at all: %q", got)
	}
}

func TestClaimWithoutAVerifier(t *testing.T) {
	t.Parallel()
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	a := &Attributes{Request: r}
	if _, _, err := a.Claim("sub"); !errors.Is(err, errNoJWT) || a.AfterReading(httptest.NewRecorder()) != errNoJWT.Error() {
		t.Errorf("without WithJWT: %v", err)
	}
}
