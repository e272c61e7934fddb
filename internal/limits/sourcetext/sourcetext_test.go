package sourcetext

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
		if got := Bare(given); got != want {
			t.Errorf("%q: got %q, want %q", given, got, want)
		}
	}
}

func TestWithoutTrim(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{
		"attr:user|ip":                         "attr:user|ip",
		"trim(lower(body:email))|ip":           "lower(body:email) | ip",
		"lower(trim(attr:a)) | trim(query:b)":  "lower(attr:a) | query:b",
		"attr:trim(x) | lower(header:X-Email)": "attr:trim(x) | lower(header:X-Email)",
	} {
		if got := WithoutTrim(given); got != want {
			t.Errorf("%q: got %q, want %q", given, got, want)
		}
	}
}
