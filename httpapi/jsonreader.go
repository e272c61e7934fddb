package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// reader decodes JSON that newReader has validated, so it only has to find where values begin
// and end.
//
// encoding/json cannot be made strict. Decoding into a struct accepts "KEY" for "key", keeps
// the last of two equal names, and replaces invalid UTF-8 with U+FFFD, so that two keys could
// share one counter. Decoder.Token treats strings the same way, and takes 3.2 µs and 45
// allocations for a 45-byte check; decoding into a struct takes 1.3 µs and 11. This reader
// takes less than 0.4 µs, and allocates only the strings that it returns.
type reader struct {
	data []byte
	pos  int
	// signed is set if costs and amounts may be negative.
	signed bool
	// policy is the last result of policyName, and quotedPolicy is its text in data.
	policy       string
	quotedPolicy []byte
}

// newReader returns a reader if data is valid JSON. The error gives the offset of a syntax
// error, or shows example if data is empty.
func newReader(data []byte, example string) (reader, error) {
	if isSimpleJSON(data) || json.Valid(data) {
		return reader{data: data}, nil
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return reader{}, problem.Invalid("", "is empty: send a JSON object such as "+example)
	}
	var ignored json.RawMessage
	err := json.Unmarshal(data, &ignored)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return reader{}, problem.Invalid("", fmt.Sprintf("is not JSON: %v (at byte %d)", syntax, syntax.Offset))
	}
	return reader{}, problem.Invalid("", "is not JSON")
}

// object reads an object whose fields must be among names. It calls set for each field, with
// the reader positioned at the value, and skips null values.
func (r *reader) object(names []string, set func(name string) error) error {
	if r.next() != '{' {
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
			return problem.Invalid(names[i], "is given twice")
		}
		seen[i] = true
		r.next()
		r.pos++ // the colon
		if r.next() == 'n' {
			r.literal()
			continue
		}
		if err := set(names[i]); err != nil {
			return err
		}
	}
	return nil
}

// objectErrors is like object, but continues after an error until it has more than problem.MaxErrors.
// set gets a reader of only the value, and may return joined errors.
func (r *reader) objectErrors(names []string, set func(v *reader, name string) error) []*policy.InputError {
	if r.next() != '{' {
		return policy.InputErrors(r.wrongType("", "an object"))
	}
	r.pos++
	var errs []*policy.InputError
	var seen [16]bool
	for len(errs) <= problem.MaxErrors && r.more('}') {
		i, err := r.name(names)
		r.next()
		r.pos++ // the colon
		v := &reader{data: r.value()}
		switch {
		case err != nil:
		case seen[i]:
			err = problem.Invalid(names[i], "is given twice")
		default:
			seen[i] = true
			if v.next() != 'n' {
				err = set(v, names[i])
			}
		}
		errs = append(errs, policy.InputErrors(err)...)
	}
	return errs
}

// name reads the name of a field and returns its index in names.
func (r *reader) name(names []string) (int, error) {
	r.next()
	raw := r.quoted()
	for i, known := range names {
		if string(raw[1:len(raw)-1]) == known {
			return i, nil
		}
	}
	name, err := unquote(raw)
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
		return problem.Invalid(problem.Clip(name), fmt.Sprintf("unknown field; did you mean %q?", near))
	}
	return problem.Invalid(problem.Clip(name), "unknown field; valid fields are "+strings.Join(names, ", "))
}

// array calls item with the index of each element, with the reader positioned at it. A single
// object counts as an array of one.
func (r *reader) array(field string, item func(i int) error) error {
	if r.next() == '{' {
		return item(0)
	}
	if r.next() != '[' {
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

// text reads a string, and refuses one that is not valid Unicode.
func (r *reader) text(field string) (string, error) {
	if r.next() != '"' {
		return "", r.wrongType(field, "a string")
	}
	s, err := unquote(r.quoted())
	if err != nil {
		return "", problem.Invalid(field, err.Error())
	}
	return s, nil
}

// integer reads a number whose value is whole, however it is written.
func (r *reader) integer(field string) (int64, error) {
	n, raw, err := r.number(field)
	switch {
	case errors.Is(err, strconv.ErrRange) && r.signed:
		err = problem.Invalid(field, fmt.Sprintf("must be -%d to %[1]d, got %s", int64(limiter.MaxCount), problem.Clip(string(raw))))
	case errors.Is(err, strconv.ErrRange) && n < 0:
		err = problem.Invalid(field, "must not be negative, got "+problem.Clip(string(raw)))
	case errors.Is(err, strconv.ErrRange):
		err = problem.Invalid(field, fmt.Sprintf("must be at most %d, got %s", int64(math.MaxInt64), problem.Clip(string(raw))))
	}
	return n, err
}

// number is like integer, and also returns the number's text. Outside the range of int64, the
// error is strconv.ErrRange and n is clamped.
func (r *reader) number(field string) (n int64, raw []byte, err error) {
	if c := r.next(); c != '-' && (c < '0' || c > '9') {
		return 0, nil, r.wrongType(field, "a whole number")
	}
	raw = r.literal()
	n, err = parseWhole(raw)
	if errors.Is(err, strconv.ErrSyntax) {
		err = problem.Invalid(field, "must be a whole number, got "+problem.Clip(string(raw)))
	}
	return n, raw, err
}

func (r *reader) boolean(field string) (bool, error) {
	if c := r.next(); c != 't' && c != 'f' {
		return false, r.wrongType(field, "true or false")
	}
	return r.literal()[0] == 't', nil
}

// value skips whatever value follows and returns it.
func (r *reader) value() []byte {
	r.next()
	start := r.pos
	for depth := 0; ; {
		switch r.next() {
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

// next skips white space and returns the byte that follows, 0 at the end.
func (r *reader) next() byte {
	for ; r.pos < len(r.data); r.pos++ {
		switch c := r.data[r.pos]; c {
		case ' ', '\t', '\r', '\n':
		default:
			return c
		}
	}
	return 0
}

// more reports whether another element follows in an object or array that is closed by end. It
// consumes the comma or end.
func (r *reader) more(end byte) bool {
	c := r.next()
	if c == ',' || c == end {
		r.pos++
	}
	return c != end
}

// quoted steps over a string and returns it with its quotes.
func (r *reader) quoted() []byte {
	rest := r.data[r.pos:]
	end := 1
	for ; rest[end] != '"'; end++ {
		if rest[end] == '\\' {
			end++
		}
	}
	r.pos += end + 1
	return rest[:end+1]
}

// literal steps over a number, true, false or null and returns it.
func (r *reader) literal() []byte {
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
func (r *reader) wrongType(field, want string) error {
	got := "a number"
	switch r.next() {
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
	return problem.Invalid(field, "must be "+want+", got "+got)
}
