package jsonreader

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Reader decodes JSON that New has validated, so it only has to find where values begin
// and end.
//
// Package jsontext checks the syntax and decodes strings. Its Decoder could find the values too, but
// reading a check token by token takes about a third longer than this, even with a reused Decoder.
type Reader struct {
	data []byte
	pos  int
	// Signed is set if costs and amounts may be negative.
	Signed bool
	// repeated is the last result of RepeatedText, and quotedRepeated is its text in data.
	repeated       string
	quotedRepeated []byte
}

// New returns a reader if data is valid JSON. The error gives the offset of a syntax
// error, or shows example if data is empty.
func New(data []byte, example string) (Reader, error) {
	if json.Valid(data) { // one pass of jsontext, which leaves repeated names and invalid UTF-8 to us
		return Reader{data: data}, nil
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return Reader{}, response.Invalid("", "is empty: send a JSON object such as "+example)
	}
	var ignored json.RawMessage
	err := json.Unmarshal(data, &ignored)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return Reader{}, response.Invalid("", fmt.Sprintf("is not JSON: %v (at byte %d)", syntax, syntax.Offset))
	}
	return Reader{}, response.Invalid("", "is not JSON")
}

// Object reads an object whose fields must be among names, of which there are at most 16. It calls
// set for each field, with the reader positioned at the value, and skips null values.
func (r *Reader) Object(names []string, set func(name string) error) error {
	if r.Next() != '{' {
		return r.wrongType("", "an object")
	}
	r.pos++
	var seen [16]bool
	for r.more('}') {
		i, err := r.name(names)
		switch {
		case err != nil:
			return err
		case seen[i]:
			return response.Invalid(names[i], "is given twice")
		}
		seen[i] = true
		r.Next()
		r.pos++ // the colon
		if r.Next() == 'n' {
			r.literal()
			continue
		}
		if err := set(names[i]); err != nil {
			return err
		}
	}
	return nil
}

// ObjectErrors is like Object, but continues after an error until it has more than response.MaxErrors.
// set gets a reader of only the value, and may return joined errors.
func (r *Reader) ObjectErrors(names []string, set func(v *Reader, name string) error) []*policy.InputError {
	if r.Next() != '{' {
		return policy.InputErrors(r.wrongType("", "an object"))
	}
	r.pos++
	var errs []*policy.InputError
	var seen [16]bool
	for len(errs) <= response.MaxErrors && r.more('}') {
		i, err := r.name(names)
		r.Next()
		r.pos++ // the colon
		v := r.Sub()
		switch {
		case err != nil:
		case seen[i]:
			err = response.Invalid(names[i], "is given twice")
		default:
			seen[i] = true
			if v.Next() != 'n' {
				err = set(v, names[i])
			}
		}
		errs = append(errs, policy.InputErrors(err)...)
	}
	return errs
}

// name reads the name of a field and returns its index in names.
func (r *Reader) name(names []string) (int, error) {
	r.Next()
	rest := r.data[r.pos+1:]
	for i, known := range names {
		n := len(known)
		if n < len(rest) && rest[n] == '"' && string(rest[:n]) == known {
			r.pos += n + len(`""`)
			return i, nil
		}
	}
	name, err := r.unquote()
	if i := slices.Index(names, name); err == nil && i >= 0 { // written with escapes
		return i, nil
	}
	return 0, unknownField(strings.ToValidUTF8(name, "\uFFFD"), names)
}

// unknownField returns an error that suggests the nearest of names, or lists them all.
func unknownField(name string, names []string) error {
	near := policy.Nearest(name, names)
	for _, known := range names {
		if strings.EqualFold(name, known) {
			near = known
		}
	}
	if near != "" {
		return response.Invalid(response.Clip(name), fmt.Sprintf("unknown field; did you mean %q?", near))
	}
	return response.Invalid(response.Clip(name), "unknown field; valid fields are "+strings.Join(names, ", "))
}

// Array calls item with the index of each element, with the reader positioned at it. A single
// object counts as an array of one.
func (r *Reader) Array(field string, item func(i int) error) error {
	if r.Next() == '{' {
		return item(0)
	}
	if r.Next() != '[' {
		return r.wrongType(field, "an array")
	}
	r.pos++
	for i := 0; r.more(']'); i++ {
		if err := item(i); err != nil {
			return err
		}
	}
	return nil
}

// Text reads a string, and refuses one that is not valid Unicode.
func (r *Reader) Text(field string) (string, error) {
	if r.Next() != '"' {
		return "", r.wrongType(field, "a string")
	}
	s, err := r.unquote()
	if err != nil {
		return "", response.Invalid(field, err.Error())
	}
	return s, nil
}

// Integer reads a number whose value is whole, however it is written.
func (r *Reader) Integer(field string) (int64, error) {
	n, raw, err := r.Number(field)
	switch {
	case err == nil:
	case errors.Is(err, strconv.ErrRange) && r.Signed:
		err = response.Invalid(field, fmt.Sprintf("must be -%d to %[1]d, got %s", int64(limiter.MaxCount), response.Clip(string(raw))))
	case errors.Is(err, strconv.ErrRange) && n < 0:
		err = response.Invalid(field, "must not be negative, got "+response.Clip(string(raw)))
	case errors.Is(err, strconv.ErrRange):
		err = response.Invalid(field, fmt.Sprintf("must be at most %d, got %s", int64(math.MaxInt64), response.Clip(string(raw))))
	}
	return n, err
}

// Number is like Integer, and also returns the number's text. Outside the range of int64, the
// error is strconv.ErrRange and n is clamped.
func (r *Reader) Number(field string) (n int64, raw []byte, err error) {
	if c := r.Next(); c != '-' && (c < '0' || c > '9') {
		return 0, nil, r.wrongType(field, "a whole number")
	}
	raw = r.literal()
	n, err = parseWhole(raw)
	if errors.Is(err, strconv.ErrSyntax) {
		err = response.Invalid(field, "must be a whole number, got "+response.Clip(string(raw)))
	}
	return n, raw, err
}

// Boolean reads true or false.
func (r *Reader) Boolean(field string) (bool, error) {
	if c := r.Next(); c != 't' && c != 'f' {
		return false, r.wrongType(field, "true or false")
	}
	return r.literal()[0] == 't', nil
}

// Value skips whatever value follows and returns it.
func (r *Reader) Value() []byte {
	r.Next()
	start := r.pos
	for depth := 0; ; {
		switch r.Next() {
		case '{', '[':
			depth++
			r.pos++
		case '}', ']':
			depth--
			r.pos++
		case ',', ':':
			r.pos++
		case '"':
			r.quoted()
		default:
			r.literal()
		}
		if depth == 0 {
			return r.data[start:r.pos]
		}
	}
}

// Next skips white space and returns the byte that follows, 0 at the end.
func (r *Reader) Next() byte {
	for ; r.pos < len(r.data); r.pos++ {
		if c := r.data[r.pos]; !isSpace[c] {
			return c
		}
	}
	return 0
}

var isSpace = [256]bool{' ': true, '\t': true, '\r': true, '\n': true}

// more reports whether another element follows in an object or array that is closed by end. It
// consumes the comma or end.
func (r *Reader) more(end byte) bool {
	c := r.Next()
	if c == ',' || c == end {
		r.pos++
	}
	return c != end
}

// quoted steps over a string and returns it with its quotes. It is plain if it is ASCII without
// escapes, as most keys are.
func (r *Reader) quoted() (quoted []byte, plain bool) {
	rest := r.data[r.pos:]
	end := 1
	for isPlain[rest[end]] {
		end++
	}
	plain = rest[end] == '"'
	for ; rest[end] != '"'; end++ {
		if rest[end] == '\\' {
			end++
		}
	}
	r.pos += end + 1
	return rest[:end+1], plain
}

var isPlain = func() (plain [256]bool) {
	for c := range utf8.RuneSelf {
		plain[c] = c != '"' && c != '\\'
	}
	return plain
}()

// literal steps over a number, true, false or null and returns it.
func (r *Reader) literal() []byte {
	start := r.pos
	for ; r.pos < len(r.data); r.pos++ {
		switch r.data[r.pos] {
		case ',', '}', ']', ' ', '\t', '\r', '\n':
			return r.data[start:r.pos]
		}
	}
	return r.data[start:]
}

// wrongType returns the error for a value that does not have the wanted type.
func (r *Reader) wrongType(field, want string) error {
	got := "a number"
	switch r.Next() {
	case '{':
		got = "an object"
	case '[':
		got = "an array"
	case '"':
		got = "a string"
	case 't', 'f':
		got = "a boolean"
	case 'n':
		got = "null"
	}
	return response.Invalid(field, "must be "+want+", got "+got)
}

// Members reads an object with arbitrary names. It calls set for each name, with the reader
// positioned at the value, and skips null values. It adds the name to the field path of set's
// errors.
func (r *Reader) Members(set func(name string) error) error {
	if r.Next() != '{' {
		return r.wrongType("", "an object")
	}
	r.pos++
	seen := make(map[string]bool)
	for r.more('}') {
		r.Next()
		name, err := r.unquote()
		switch {
		case err != nil:
			return response.Invalid("", "holds a name that "+err.Error())
		case seen[name]:
			return response.Invalid(response.Clip(name), "is given twice")
		}
		seen[name] = true
		r.Next()
		r.pos++ // the colon
		if r.Next() == 'n' {
			r.literal()
			continue
		}
		if err := set(name); err != nil {
			return response.PrefixField(response.Clip(name), err)
		}
	}
	return nil
}

// Scalar reads a string, or returns the text of a number or boolean.
func (r *Reader) Scalar() (string, error) {
	switch c := r.Next(); {
	case c == '-' || (c >= '0' && c <= '9') || c == 't' || c == 'f':
		return string(r.literal()), nil
	default:
		return r.Text("")
	}
}

// RepeatedText is like Text, but reuses its previous result if the string is the same. The checks
// of a batch often repeat the name of their policy.
func (r *Reader) RepeatedText(field string) (name string, err error) {
	r.Next()
	start := r.pos
	if len(r.quotedRepeated) > 0 && bytes.HasPrefix(r.data[start:], r.quotedRepeated) {
		r.pos += len(r.quotedRepeated)
		return r.repeated, nil
	}
	name, err = r.Text(field)
	if err == nil {
		r.repeated = name
		r.quotedRepeated = r.data[start:r.pos]
	}
	return name, err
}

// LenientText is like Text, but returns a string that is not valid Unicode as it was written.
func (r *Reader) LenientText(field string) (string, error) {
	if r.Next() != '"' {
		return "", r.wrongType(field, "a string")
	}
	text, _ := r.unquote()
	return text, nil
}

// Sub skips the next value, and returns a Reader of only that value.
func (r *Reader) Sub() *Reader { return &Reader{data: r.Value()} }

// Offset returns the position of r, for SkipValueAt.
func (r *Reader) Offset() int { return r.pos }

// SkipValueAt moves r past the value at offset. It lets the caller continue after an error in
// that value.
func (r *Reader) SkipValueAt(offset int) {
	r.pos = offset
	r.Value()
}
