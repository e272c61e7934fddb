package httpsyntax

import (
	"bytes"
	"mime"
	"net/http"
	"strings"
	"unicode/utf8"
)

// BodyValues returns the values that a server might take for the named field of r, whose
// whole body is given. If they are all equal, it returns one. The query counts too, as
// it does for r.FormValue.
func BodyValues(r *http.Request, body []byte, name string) []string {
	s := search{name: name}
	s.body(r.Header, body)
	s.urlencoded(r.URL.RawQuery)
	for field, values := range r.PostForm { // set if an earlier handler has consumed the body
		for _, value := range values {
			s.formField(field, value)
		}
	}
	if s.unreadable {
		return nil
	}
	return s.values
}

// BodyEncoded reports whether the body of a request with this header is compressed or
// otherwise encoded. [BodyValues] must not be called for such a request.
func BodyEncoded(h http.Header) bool {
	for _, coding := range h["Content-Encoding"] {
		if coding = strings.TrimSpace(coding); coding != "" && !strings.EqualFold(coding, "identity") {
			return true
		}
	}
	return false
}

// search collects the values of one field.
type search struct {
	name       string
	values     []string
	asciiOnly  bool // a declared charset agrees with UTF-8 only on ASCII
	unreadable bool // a server might find a value that is not in values
}

func (s *search) add(value string) {
	if s.asciiOnly && strings.ContainsFunc(value, func(r rune) bool { return r >= utf8.RuneSelf }) {
		s.unreadable = true
	}
	if len(s.values) == 0 || s.values[0] != value {
		s.values = append(s.values, strings.Clone(value)) // a key must not keep the body alive
	}
}

// body reads the body as its content suggests and as each Content-Type says.
func (s *search) body(h http.Header, body []byte) {
	if len(body) == 0 {
		return
	}
	types := h["Content-Type"]
	if len(types) == 0 {
		types = []string{""}
	}
	if len(types) > maxContentTypes {
		s.unreadable = true
		return
	}
	text := bytes.TrimLeft(bytes.TrimPrefix(body, []byte("\uFEFF")), " \t\r\n")
	object := bytes.HasPrefix(text, []byte("{"))
	for _, contentType := range types {
		switch media, params := s.mediaType(contentType); {
		case object && (media == "application/json" || strings.HasSuffix(media, "+json")):
		case strings.HasPrefix(media, "multipart/") && bytes.Contains(body, []byte("--"+params["boundary"])):
			s.multipart(body, params["boundary"])
		case object, looksLikeForm(body):
			s.urlencoded(string(body))
		case media == "application/x-www-form-urlencoded" && bytes.IndexByte(body, 0) < 0: // JSON in UTF-16 has zeros
			s.urlencoded(string(body))
		default: // XML, for example, which could have the field as well as text that looks like a form
			s.unreadable = true
		}
	}
	if object { // many handlers decode JSON whatever the Content-Type says
		s.json(text)
	}
}

// maxContentTypes bounds how often a body is parsed.
const maxContentTypes = 2

// mediaType parses a Content-Type and notes its charset.
func (s *search) mediaType(contentType string) (media string, params map[string]string) {
	media, params, err := mime.ParseMediaType(contentType)
	if lower := strings.ToLower(contentType); err != nil && (strings.Contains(lower, "charset") || strings.Contains(lower, "multipart")) {
		s.unreadable = true // a lenient server may follow the parameters
	}
	switch strings.ToLower(params["charset"]) {
	case "", "utf-8", "utf8":
	case "us-ascii", "iso-8859-1", "latin1", "windows-1252":
		s.asciiOnly = true
	default:
		s.unreadable = true
	}
	return media, params
}

// looksLikeForm reports whether body has only the characters of an encoded form.
func looksLikeForm(body []byte) bool {
	return !bytes.ContainsFunc(bytes.TrimRight(body, "\r\n"), func(r rune) bool {
		return r <= ' ' || r > '~' || strings.ContainsRune(`"<>{}`, r)
	})
}
