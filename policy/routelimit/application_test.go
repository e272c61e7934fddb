package routelimit_test

import (
	"testing"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// The packages for Node.js and Python pin the same names.
func TestNameOfAnIdentity(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		application, method, pattern, period, kind string
		number                                     int
		want                                       string
	}{
		{"shop", "POST", "/login", "60000", "address", 1, "shop-POST-login.d5bc1558d8"},
		{"shop", "POST", "/login", "60000", "key", 1, "shop-POST-login-by-key.0edaa56e6e"},
		{"shop", "POST", "/login", "60000", "address", 2, "shop-POST-login.d5bc1558d8.2"},
		{"shop", "", "", "1000", "address", 1, "shop.c29bdb40a1"},
		{"billing-api", "GET,POST", "/users/{id}/export", "any", "key", 1, "billing-api-GET-POST-users-id-export-by-key.d3b951c4b0"},
		{"2fa", "", "/verify", "3600000", "address", 1, "limit-2fa-verify.1cec0e3795"},
		{"café", "GET", "/a/very/long/path/that/does/not/fit/in/a/name/of/a/limit", "60000", "key", 12, "caf-GET-a-very-long-path-that-does-not-fit-in-a.614c13d006.12"},
	} {
		id := routelimit.Identity{Application: tt.application, Method: tt.method, Pattern: tt.pattern, Period: tt.period, Kind: tt.kind}
		got := id.Name(tt.number)
		if got != tt.want || !policy.ValidName(got) {
			t.Errorf("%+v: got %q, want the valid name %q", id, got, tt.want)
		}
	}
}
