package httpsyntax

import (
	"net/http"
	"strings"
)

// Values of Content-Type, Cache-Control and Content-Length. All responses share them, so they must
// not be modified.
var (
	JSONType = []string{"application/json"}
	NoStore  = []string{"no-store"}
	NoBytes  = []string{"0"}
)

// SetHeader sets a header, whose name must be canonical, unless value is empty.
func SetHeader(h http.Header, name, value string) {
	if value != "" {
		h[name] = []string{value}
	}
}

// LastHeaderValue returns the last line of the first named header whose last line is not
// empty, or "". The names must be canonical.
func LastHeaderValue(h http.Header, names ...string) string {
	for _, name := range names {
		if lines := h[name]; len(lines) > 0 && lines[len(lines)-1] != "" {
			return lines[len(lines)-1]
		}
	}
	return ""
}

// TrimSpace trims optional whitespace (RFC 9110, section 5.6.3).
func TrimSpace(s string) string {
	if s == "" || (s[0] > ' ' && s[len(s)-1] > ' ') { // Trim builds a set on every call
		return s
	}
	return strings.Trim(s, " \t")
}
