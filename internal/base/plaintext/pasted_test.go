package plaintext

import "testing"

func TestKey(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{
		" 203.0.113.9":        "203.0.113.9",
		"203.0.113.9\r\n":     "203.0.113.9",
		"\u00a02001:db8::1\t": "2001:db8::1",
		"ip=2001:db8::/64 ":   "ip=2001:db8::/64",
		"fp:0123 ":            "fp:0123",
		"ana ":                "ana ",
		" 203.0.113.9 ana":    " 203.0.113.9 ana",
		" ":                   " ",
	} {
		if got := PastedKey(written); got != want {
			t.Errorf("%q: got %q, want %q", written, got, want)
		}
	}
}
