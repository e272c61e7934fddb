package httpsyntax

import (
	"bytes"
	"io"
	"mime"
	"mime/multipart"
	"regexp"
	"strings"
)

// urlencoded searches a query or a form. It reports whether every server finds the field there.
func (s *search) urlencoded(form string) (certain bool) {
	form, hasMark := strings.CutPrefix(form, "\uFEFF")
	for pair := range strings.SplitSeq(form, "&") {
		plain := s.pair(pair)
		if !strings.Contains(pair, ";") {
			certain = certain || plain
			continue
		}
		// Some servers split at semicolons too, and Go drops the pair.
		for part := range strings.SplitSeq(pair, ";") {
			s.pair(part)
		}
	}
	// Node's querystring and PHP silently ignore what follows the first 1,000 pairs.
	return certain && !hasMark && strings.Count(form, "&") < 1000
}

// pair searches one name and value, and reports whether that is the field by its exact name.
func (s *search) pair(pair string) bool {
	field, value, _ := strings.Cut(pair, "=")
	field = unescape(field)
	if !s.names(field) {
		return false
	}
	for _, decoding := range appendDecodings(nil, value) {
		s.add(decoding)
	}
	return s.isExact(field)
}

// isExact reports whether a form field is the one searched for, in its usual spelling.
func (s *search) isExact(field string) bool {
	parent, steps, nested := strings.Cut(s.name, ".")
	return field == s.name || (nested && field == parent+"["+strings.ReplaceAll(steps, ".", "][")+"]")
}

func (s *search) formField(field, value string) {
	if s.names(field) {
		s.add(value)
	}
}

var bracketsToDots = strings.NewReplacer("[", ".", "]", "")

// afterBracket matches text after a closing bracket, which Express ignores.
var afterBracket = regexp.MustCompile(`\][^\[]+`)

// names reports whether a form field is the one searched for. Express, Rails and PHP
// read user[name] as user.name, and user[] as a list, which has no single text.
func (s *search) names(field string) bool {
	if strings.EqualFold(field, s.name) {
		return true
	}
	if !strings.Contains(field, "[") {
		return false
	}
	field = afterBracket.ReplaceAllString(field, "]")
	path := bracketsToDots.Replace(strings.TrimPrefix(field, "["))
	if _, within := cutPath(path, s.name); within {
		s.unreadable = notText
	}
	return strings.EqualFold(path, s.name)
}

// unescape decodes a name or value. It keeps an invalid escape as it is, as most
// servers do; url.ParseQuery would drop the pair.
func unescape(text string) string { return Unescape(strings.ReplaceAll(text, "+", " ")) }

// extendedName matches the parameter name* (RFC 2231), which only some servers prefer to name.
var extendedName = regexp.MustCompile(`(?i);\s*name\*`)

// multipart searches a multipart form, and reports whether every server finds the field there. A
// file counts like any other field, although only some servers treat it as one.
func (s *search) multipart(body []byte, boundary string) (certain bool) {
	parts := multipart.NewReader(bytes.NewReader(body), boundary)
	for read := 0; s.unreadable == ""; read++ {
		part, err := parts.NextRawPart()
		if err == io.EOF { // not errors.Is: the error of a truncated form wraps io.EOF
			// Flask also accepts a delimiter that is not on a line of its own, and so finds other parts.
			if bytes.Count(body, []byte("--"+boundary)) != read+1 {
				s.unreadable = badMultipart
			}
			break
		}
		if err != nil || !s.part(part) {
			s.unreadable = badMultipart
			break
		}
		if s.isExact(part.FormName()) && !mayBeFile(part) {
			certain = true
		}
	}
	return certain
}

// mayBeFile reports whether some server takes part for an upload.
func mayBeFile(part *multipart.Part) bool {
	_, params, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition"))
	_, named := params["filename"]
	media, _, _ := mime.ParseMediaType(part.Header.Get("Content-Type"))
	return named || media == "application/octet-stream"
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
	name := params["name"]
	unquoted := strings.ReplaceAll(name, `\`, "") // Flask drops every backslash, and Go only some
	if !s.names(name) && !s.names(unescape(name)) && !s.names(unquoted) {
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
