package policy

import "testing"

func TestBare(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{
		" ip/24 ":                      "ip/24",
		"lower(attr:user)":             "attr:user",
		"trim( lower( body:email ) ) ": "body:email",
		"lower(trim(attr:f(x)))":       "attr:f(x)",
		"attr:trim(x)":                 "attr:trim(x)",
	} {
		if got := BareSource(given); got != want {
			t.Errorf("%q: got %q, want %q", given, got, want)
		}
	}
}
