package httpsyntax

import (
	"bytes"
	"io"
	"mime"
	"mime/multipart"
	"regexp"
	"strings"
)

// urlencoded searches a query or a form. Some servers also split it at semicolons.
func (s *search) urlencoded(form string) {
	for pair := range strings.SplitSeq(strings.TrimPrefix(form, "\uFEFF"), "&") {
		s.pair(pair)
		if strings.Contains(pair, ";") {
			for part := range strings.SplitSeq(pair, ";") {
				s.pair(part)
			}
		}
	}
}

func (s *search) pair(pair string) {
	field, value, _ := strings.Cut(pair, "=")
	if s.names(unescape(field)) {
		s.add(unescape(value))
	}
}

func (s *search) formField(field, value string) {
	if s.names(field) {
		s.add(value)
	}
}

var bracketsToDots = strings.NewReplacer("[", ".", "]", "")

// names reports whether a form field is the one searched for. Express, Rails and PHP
// read user[name] as user.name, and user[] as a list, which has no single text.
func (s *search) names(field string) bool {
	if strings.EqualFold(field, s.name) {
		return true
	}
	if !strings.Contains(field, "[") {
		return false
	}
	path := bracketsToDots.Replace(strings.TrimPrefix(field, "["))
	if _, within := cutPath(path, s.name); within {
		s.unreadable = true
	}
	return strings.EqualFold(path, s.name)
}

// unescape decodes a name or value. It keeps an invalid escape as it is, as most
// servers do; url.ParseQuery would drop the pair.
func unescape(text string) string { return Unescape(strings.ReplaceAll(text, "+", " ")) }

// extendedName matches the parameter name* (RFC 2231), which only some servers prefer to name.
var extendedName = regexp.MustCompile(`(?i);\s*name\*`)

// multipart searches a multipart form. A file counts like any other field.
func (s *search) multipart(body []byte, boundary string) {
	parts := multipart.NewReader(bytes.NewReader(body), boundary)
	for !s.unreadable {
		part, err := parts.NextRawPart()
		if err == io.EOF { // not errors.Is: the error of a truncated form wraps io.EOF
			return
		}
		s.unreadable = err != nil || !s.part(part) || s.unreadable
	}
}

// part searches one part, and reports whether servers agree on how to read it.
func (s *search) part(part *multipart.Part) bool {
	disposition := part.Header["Content-Disposition"]
	if len(disposition) != 1 || extendedName.MatchString(disposition[0]) {
		return false
	}
	_, params, err := mime.ParseMediaType(disposition[0])
	if err != nil {
		return false
	}
	if name := params["name"]; !s.names(name) && !s.names(unescape(name)) {
		return true
	}
	for _, contentType := range part.Header["Content-Type"] {
		s.mediaType(contentType)
	}
	for _, coding := range part.Header["Content-Transfer-Encoding"] {
		if c := strings.ToLower(coding); c != "7bit" && c != "8bit" && c != "binary" {
			return false
		}
	}
	value, err := io.ReadAll(part)
	s.add(string(value))
	return err == nil
}
