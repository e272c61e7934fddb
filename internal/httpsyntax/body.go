package httpsyntax

import (
	"bytes"
	"mime"
	"net/http"
	"strings"
	"unicode/utf8"
)

// BodyField is what servers may read from a body for one name.
type BodyField struct {
	// Values are the values that a server might take. If they are all equal, there is one. There
	// are none if the field is absent or unreadable.
	Values []string
	BodyDoubt
}

// ReadBodyField finds the named field of r, whose whole body is given. The query counts too, as
// it does for r.FormValue.
func ReadBodyField(r *http.Request, body []byte, name string) BodyField {
	s := search{name: name}
	certain := s.body(r.Header, body)
	s.urlencoded(r.URL.RawQuery)
	for field, values := range r.PostForm { // set if an earlier handler has consumed the body
		for _, value := range values {
			s.formField(field, value)
		}
		if len(body) == 0 && s.isExact(field) {
			certain = true
		}
	}
	switch {
	case s.unreadable != "":
		return BodyField{BodyDoubt: BodyDoubt{Cause: s.unreadable, Unreadable: true}}
	case len(s.values) > 0 && !certain:
		return BodyField{Values: s.values, BodyDoubt: BodyDoubt{Cause: notCertain}}
	}
	return BodyField{Values: s.values}
}

// The causes of doubt, which clients see.
const (
	notCertain    = "only some servers would find it; send it in the body under exactly that name, with the body's own Content-Type"
	notUTF8       = "the body's charset is not UTF-8"
	notText       = "its value is a list, an object or null; send a string"
	badJSON       = "the body is not valid JSON"
	badMultipart  = "the multipart body is malformed, or has an encoded part"
	badType       = "the Content-Type is malformed or repeated"
	unknownFormat = "the body is neither a JSON object in UTF-8 nor a form"
	tooManyValues = "the request has too many values for it; send one"
)

// maxValues bounds the values of one field.
const maxValues = 256

// BodyEncoded reports whether the body of a request with this header is compressed or
// otherwise encoded. [ReadBodyField] must not be called for such a request.
func BodyEncoded(h http.Header) bool {
	for _, coding := range h["Content-Encoding"] {
		coding = strings.TrimSpace(coding)
		if coding != "" && !strings.EqualFold(coding, "identity") {
			return true
		}
	}
	return false
}

// search collects the values of one field.
type search struct {
	name       string
	values     []string
	asciiOnly  bool   // a declared charset agrees with UTF-8 only on ASCII
	unreadable string // why a server might find a value that is not in values, or ""
}

func (s *search) add(value string) {
	if s.asciiOnly && strings.ContainsFunc(value, func(r rune) bool { return r >= utf8.RuneSelf }) {
		s.unreadable = notUTF8
	}
	if len(s.values) == maxValues {
		s.unreadable = tooManyValues
		return
	}
	if len(s.values) == 0 || s.values[0] != value {
		s.values = append(s.values, strings.Clone(value)) // a key must not keep the body alive
	}
}

// body reads the body as its content suggests and as each Content-Type says. It reports whether
// every server that can make sense of the body finds the field.
func (s *search) body(h http.Header, body []byte) (certain bool) {
	if len(body) == 0 {
		return false
	}
	types := h["Content-Type"]
	if len(types) == 0 {
		types = []string{""}
	}
	if len(types) > maxContentTypes {
		s.unreadable = badType
		return false
	}
	// UTF-16 is not decoded: servers disagree about it, so such a body is unreadable.
	text := bytes.TrimLeft(bytes.TrimPrefix(body, []byte("\uFEFF")), jsonSpace)
	isObject := bytes.HasPrefix(text, []byte("{"))
	certain = true
	for _, contentType := range types {
		if !s.form(contentType, body, isObject) {
			certain = false
		}
	}
	if isObject && !s.json(text) { // many handlers decode JSON whatever the Content-Type says
		certain = false
	}
	return certain
}

// form reads the body as a form, unless it is plainly JSON. It returns false if a server that
// follows contentType may find other fields, but not this one.
func (s *search) form(contentType string, body []byte, isObject bool) (certain bool) {
	media, params := s.mediaType(contentType)
	declaredForm := media == "application/x-www-form-urlencoded"
	switch {
	case isObject && (media == "application/json" || strings.HasSuffix(media, "+json")):
		return true
	case strings.HasPrefix(media, "multipart/") && bytes.Contains(body, []byte("--"+params["boundary"])):
		return s.multipart(body, params["boundary"])
	case isObject:
		// curl -d declares JSON as a form. Without an ampersand, such a form has no usable field.
		found := s.urlencoded(string(body))
		return found || !declaredForm || bytes.IndexByte(body, '&') < 0
	case looksLikeForm(body), declaredForm && bytes.IndexByte(body, 0) < 0: // JSON in UTF-16 has zeros
		found := s.urlencoded(string(body))
		return found && declaredForm
	}
	// XML, for example, could have the field as well as text that looks like a form.
	s.unreadable = unknownFormat
	return false
}

// maxContentTypes bounds how often a body is parsed.
const maxContentTypes = 2

// mediaType parses a Content-Type and notes its charset.
func (s *search) mediaType(contentType string) (media string, params map[string]string) {
	media, params, err := mime.ParseMediaType(contentType)
	if lower := strings.ToLower(contentType); err != nil && (strings.Contains(lower, "charset") || strings.Contains(lower, "multipart")) {
		s.unreadable = badType // a lenient server may follow the parameters
	}
	switch strings.ToLower(params["charset"]) {
	case "", "utf-8", "utf8":
	case "us-ascii", "iso-8859-1", "latin1", "windows-1252":
		s.asciiOnly = true
	default:
		s.unreadable = notUTF8
	}
	return media, params
}

// looksLikeForm reports whether body has only the characters of an encoded form.
func looksLikeForm(body []byte) bool {
	return !bytes.ContainsFunc(bytes.TrimRight(body, "\r\n"), func(r rune) bool {
		return r <= ' ' || r > '~' || strings.ContainsRune(`"<>{}`, r)
	})
}
