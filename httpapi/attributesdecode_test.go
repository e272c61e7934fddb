package httpapi

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestAttributesAreRead(t *testing.T) {
	t.Parallel()
	c, err := decodeCheck([]byte(`{"attributes":{"ip":"203.0.113.9","method":"GET","host":"API.example.com:80","path":"/v1/%78",
		"query":{"q":"x y","Q":"z"},"headers":{"x-API-key":"k"},"cookies":{"session":"s","Session":"other"},"plan":"pro","Plan":"free","note":null,"empty":""}}`))
	testkit.Must(t, err)
	a := c.Attributes
	for _, tt := range []struct{ what, got, want string }{
		{"method", a.Method(), "GET"},
		{"host", a.Host(), "API.example.com:80"},
		{"path", a.Path(), "/v1/%78"},
		{"address", a.Addr().String(), "203.0.113.9"},
		{"address key", a.IPKey(), "203.0.113.9/32"},
		{"header", a.Header("X-Api-Key"), "k"},
		{"other header", a.Header("X-Other"), ""},
		{"query", a.Query("q"), "x y"},
		{"query of another case", a.Query("Q"), "z"},
		{"cookie", a.Cookie("session"), "s"},
		{"cookie of another case", a.Cookie("Session"), "other"},
		{"attribute", a.Attr("plan"), "pro"},
		{"attribute of another case", a.Attr("Plan"), "free"},
		{"attribute that is null", a.Attr("note"), ""},
		{"attribute that is empty", a.Attr("empty"), ""},
		{"a member with a meaning of its own", a.Attr("method"), ""},
	} {
		if tt.got != tt.want {
			t.Errorf("%s is %q, want %q", tt.what, tt.got, tt.want)
		}
	}
}

func TestAddressesOfAttributes(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`{"attributes":{}}`:                                "unknown",
		`{"attributes":{"ip":null}}`:                       "unknown",
		`{"attributes":{"ip":"::ffff:203.0.113.9"}}`:       "203.0.113.9/32",
		`{"attributes":{"ip":"2001:db8:1:2:3:4:5:6"}}`:     "2001:db8:1:2::/64",
		`{"attributes":{"ip":"2001:0DB8:1:2:0:0:0:ffff"}}`: "2001:db8:1:2::/64",
	} {
		c, err := decodeCheck([]byte(body))
		if err != nil || c.Attributes.IPKey() != want {
			t.Errorf("%s: %v, want %q", body, err, want)
		}
	}
}
