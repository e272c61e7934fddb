package httpsyntax

import (
	"encoding/base64"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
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
		path = host[slash:]
		host = host[:slash]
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

// AppendCookies appends the values of the named cookie in a Cookie header. If servers disagree on
// a value, it appends two that differ.
func AppendCookies(values []string, header, name string) []string {
	for pair := range strings.SplitSeq(header, ";") {
		have, written, _ := strings.Cut(pair, "=")
		if trimAnySpace(have) != name {
			continue
		}
		written = strings.Trim(written, " \t")
		value := written
		opens := strings.HasPrefix(written, `"`)
		quoted := opens && len(written) > 1 && strings.HasSuffix(written, `"`)
		if quoted {
			value = written[1 : len(written)-1]
		}
		values = append(values, value)

		// Python's servers resolve backslashes within quotes, and read on to the closing quote.
		// They also trim more, and only they accept a name that needs it.
		oddQuotes := opens && (!quoted || strings.Contains(value, `\`))
		oddSpace := strings.Trim(have, " \t") != name || trimAnySpace(written) != written
		if oddQuotes || oddSpace {
			values = append(values, "")
		}
	}
	return values
}

// trimAnySpace removes the bytes around s that Python takes for white space in Latin-1 text.
func trimAnySpace(s string) string {
	isSpace := func(c byte) bool { return strings.IndexByte(" \t\n\v\f\r\x1c\x1d\x1e\x1f\x85\xa0", c) >= 0 }
	for s != "" && isSpace(s[0]) {
		s = s[1:]
	}
	for s != "" && isSpace(s[len(s)-1]) {
		if _, size := utf8.DecodeLastRuneInString(s); size > 1 {
			break // the byte belongs to a character such as à
		}
		s = s[:len(s)-1]
	}
	return s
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

// appendDecodings appends the decoded value of a parameter or form field. If an escape is invalid
// or not UTF-8, servers replace it or decode nothing, so the undecoded value is appended too.
func appendDecodings(values []string, written string) []string {
	undecoded := strings.ReplaceAll(written, "+", " ")
	decoded := Unescape(undecoded)
	values = append(values, decoded)
	if decoded == undecoded {
		return values
	}
	if _, err := url.PathUnescape(undecoded); err != nil || !utf8.ValidString(decoded) {
		values = append(values, undecoded)
	}
	return values
}

// MarkUndecodable returns query with a second, empty value for each parameter that is not valid
// percent-encoded UTF-8. That makes those parameters ambiguous.
func MarkUndecodable(query string) string {
	var marks strings.Builder
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if len(appendDecodings(nil, value)) > 1 {
			marks.WriteString("&" + name + "=")
		}
	}
	return query + marks.String()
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
				c = byte(decoded)
				i += 2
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
	first := value[:1]
	tail := value[1:end]
	rest := strings.TrimLeft(value[end:], " \t")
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
