package httpsyntax

import (
	"encoding/base64"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// SplitURL takes an absolute URL apart without validating it. ok is false for anything else.
func SplitURL(url string) (host, path, query string, ok bool) {
	scheme, rest, found := strings.Cut(url, "://")
	if !found || !isScheme(scheme) {
		return "", "", "", false
	}
	rest, _, _ = strings.Cut(rest, "#")
	host, query, _ = strings.Cut(rest, "?")
	if slash := strings.IndexAny(host, `/\`); slash >= 0 {
		host, path = host[:slash], host[slash:]
	}
	return host[strings.LastIndexByte(host, '@')+1:], path, query, true
}

// isScheme reports whether s is the scheme of a URI (RFC 3986, section 3.1).
func isScheme(s string) bool {
	for i, c := range s {
		if letter := 'a' <= c|0x20 && c|0x20 <= 'z'; !letter && (i == 0 || !strings.ContainsRune("0123456789+-.", c)) {
			return false
		}
	}
	return s != ""
}

// AppendCookies appends the values of the named cookie in a Cookie header.
func AppendCookies(values []string, header, name string) []string {
	for pair := range strings.SplitSeq(header, ";") {
		if have, value, _ := strings.Cut(pair, "="); strings.Trim(have, " \t") == name {
			if value = strings.Trim(value, " \t"); len(value) > 1 && value[0] == '"' && value[len(value)-1] == '"' {
				value = value[1 : len(value)-1]
			}
			values = append(values, value)
		}
	}
	return values
}

// AppendParameters appends the decoded values of the named parameter in a query.
func AppendParameters(values []string, query, name string) []string {
	for pair := range strings.SplitSeq(query, "&") {
		if have, value, _ := strings.Cut(pair, "="); unescapeForm(have) == name {
			values = append(values, unescapeForm(value))
		}
	}
	return values
}

func unescapeForm(s string) string { return Unescape(strings.ReplaceAll(s, "+", " ")) }

// Unescape decodes percent-encodings. A % that encodes nothing stands for itself.
func Unescape(s string) string {
	if !strings.Contains(s, "%") {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		c := s[i]
		if c == '%' && i+2 < len(s) {
			if decoded, err := strconv.ParseUint(s[i+1:i+3], 16, 8); err == nil {
				c, i = byte(decoded), i+2
			}
		}
		b = append(b, c)
	}
	return string(b)
}

// NormalEscapes decodes the percent-encodings that no encoder writes, those of letters, digits
// and -._~, and puts the others in upper case (RFC 3986, section 6.2.2). Many servers decode cookies.
func NormalEscapes(s string) string {
	if !strings.Contains(s, "%") {
		return s
	}
	return escape.ReplaceAllStringFunc(s, func(encoded string) string {
		if c := Unescape(encoded); url.QueryEscape(c) == c {
			return c
		}
		return strings.ToUpper(encoded)
	})
}

var escape = regexp.MustCompile(`%[0-9A-Fa-f]{2}`)

// IsCredentialHeader reports whether the header with this lower-case name holds a scheme
// and credentials.
func IsCredentialHeader(name string) bool {
	return name == "authorization" || name == "proxy-authorization"
}

// NormalScheme returns credentials (RFC 9110, section 11.4) with the scheme capitalized
// and followed by one space. A value without a scheme is returned unchanged.
func NormalScheme(value string) string {
	end := strings.IndexAny(value, " \t")
	if end <= 0 || !isScheme(value[:end]) {
		return value
	}
	first, tail, rest := value[:1], value[1:end], strings.TrimLeft(value[end:], " \t")
	if 'A' <= value[0] && value[0] <= 'Z' && strings.ToLower(tail) == tail && value[end:len(value)-len(rest)] == " " {
		return value
	}
	return strings.ToUpper(first) + strings.ToLower(tail) + " " + rest
}

// NormalCredentials is NormalScheme that also gives Basic credentials their standard
// encoding. Servers accept them with other padding, and with unused bits set.
func NormalCredentials(value string) string {
	value = NormalScheme(value)
	if encoded, basic := strings.CutPrefix(value, "Basic "); basic {
		standard := strings.ReplaceAll(strings.ReplaceAll(strings.TrimRight(encoded, "="), "-", "+"), "_", "/")
		if decoded, err := base64.RawStdEncoding.DecodeString(standard); err == nil && strings.Contains(string(decoded), ":") {
			return "Basic " + base64.StdEncoding.EncodeToString(decoded)
		}
	}
	return value
}
