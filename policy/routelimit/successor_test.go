package routelimit

import "testing"

func TestNewNameOfAReleasedOne(t *testing.T) {
	t.Parallel()
	const old, lasting = "-0123456789", ".abcdef0123"
	for _, c := range []struct {
		from, to string
		want     bool
	}{
		{"POST-login" + old, "example-com-shop-POST-login" + lasting, true},
		{"POST-login" + old, "shop-POST-login-by-key" + lasting, true},
		{"login" + old, "shop-urls-login" + lasting, true},
		{"GET-v1.0-users" + old, "shop-GET-v1-0-users" + lasting, true},
		{"GET-HEAD-users" + old, "shop-GET-users" + lasting, true},
		{"ALL-search" + old, "shop-search" + lasting, true},
		{"app-admin" + old, "shop-admin" + lasting, true},

		{"POST-login" + old, "shop-GET-login" + lasting, false},
		{"login" + old, "shop-POST-relogin" + lasting, false},
		{"app" + old, "shop-POST-login" + lasting, false},
		{"shop-POST-login" + lasting, "shop-POST-login-by-key.0123456789", false},
		{"login", "shop-POST-login" + lasting, false},
	} {
		words, _ := Words(c.to)
		if got := HasRoute(words, ReleasedRoute(c.from)); got != c.want {
			t.Errorf("from %s to %s: got %v", c.from, c.to, got)
		}
	}
}
