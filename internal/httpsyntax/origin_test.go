package httpsyntax

import (
	"strings"
	"testing"
)

func TestParseOrigin(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{
		"*":                           "*",
		"https://app.example.com":     "https://app.example.com",
		"HTTPS://App.Example.com:443": "https://app.example.com",
		"http://localhost:80":         "http://localhost",
		"http://localhost:443":        "http://localhost:443",
		"http://127.0.0.1:03000":      "http://127.0.0.1:3000",
		"http://[0:0::1]:8080":        "http://[::1]:8080",
		"capacitor://localhost":       "capacitor://localhost",
		"https://xn--bcher-kva.test":  "https://xn--bcher-kva.test",
	} {
		if got, err := ParseOrigin(written); got != want || err != nil {
			t.Errorf("%q: got %q, %v, want %q", written, got, err, want)
		}
	}
}

func TestParseRejects(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{
		"":                                    "such as https://app.example.com",
		"app.example.com":                     "such as https://app.example.com",
		"localhost:3000":                      "such as https://app.example.com",
		"https://a.test, https://b.test":      "such as https://app.example.com",
		"https://a.test\r\nX: y":              "such as https://app.example.com",
		"file:///index.html":                  "such as https://app.example.com",
		"https://app.example.com/":            "write https://app.example.com,",
		"https://app.example.com:8443/a":      "write https://app.example.com:8443,",
		"https://app.example.com?":            "write https://app.example.com,",
		"https://app.example.com#top":         "write https://app.example.com,",
		"https://*.example.com":               "list each origin",
		"null":                                "any site can send",
		"https://ana:secret@example.com":      "no user name",
		"https://bücher.test":                 "xn--",
		"https://:443":                        "the host must be",
		"https://a.test:0":                    "1 to 65535",
		"https://a.test:65536":                "1 to 65535",
		"https://" + strings.Repeat("a", 300): "at most 300 bytes",
	} {
		_, err := ParseOrigin(written)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want an error with %q", written, err, want)
		}
	}
}
