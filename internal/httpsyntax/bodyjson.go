package httpsyntax

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

const jsonSpace = " \t\r\n"

// json searches a body that starts with a JSON object, and reports whether every decoder finds the
// field. A streaming decoder accepts anything after the object, and may go on to read further objects.
func (s *search) json(text []byte) (certain bool) {
	d := newJSONDecoder(text)
	defer d.release()
	certain = true
	for d.PeekKind() == '{' {
		found, err := s.object(d, s.name)
		if err != nil {
			s.unreadable = badJSON // a lenient parser may accept comments or NaN
			return false
		}
		certain = certain && found
	}
	return certain
}

// object searches the object that is next in d. Names match in any letter case, as in encoding/json,
// and a dot in name is either literal or a step into a nested object. It reports whether the field is
// also found by exact names, with every dot as a step.
func (s *search) object(d *jsonDecoder, name string) (certain bool, err error) {
	if _, err := d.ReadToken(); err != nil {
		return false, err
	}
	exactName, _, _ := strings.Cut(name, ".")
	missed := false
	for d.PeekKind() != '}' {
		quoted, err := d.ReadValue()
		if err != nil {
			return false, err
		}
		member := jsonString(quoted)
		found, err := s.member(d, member, name)
		if err != nil {
			return false, err
		}
		if member == exactName {
			// Decoders keep either the first or the last of repeated members, so all must have it.
			certain = true
			missed = missed || !found
		}
	}
	_, err = d.ReadToken()
	return certain && !missed, err
}

// member searches the value that is next in d, which belongs to the given member of an object.
func (s *search) member(d *jsonDecoder, member, name string) (found bool, err error) {
	if rest, ok := cutPath(name, member); ok && d.PeekKind() == '{' {
		return s.object(d, rest)
	}
	value, err := d.ReadValue()
	if err != nil || !strings.EqualFold(member, name) {
		return false, err
	}
	s.jsonValue(value)
	return true, nil
}

// cutPath returns what follows parent and a dot in path. Letter case is ignored.
func cutPath(path, parent string) (rest string, ok bool) {
	for i := range len(path) {
		if path[i] == '.' && strings.EqualFold(path[:i], parent) {
			return path[i+1:], true
		}
	}
	return "", false
}

// jsonValue adds a valid JSON value in each form that a decoder might give it.
func (s *search) jsonValue(value []byte) {
	written := string(value)
	switch value[0] {
	case '{', '[', 'n':
		s.unreadable = notText // JavaScript would turn ["ana"] into "ana"
	case 't', 'f':
		s.add(written)
	case '"':
		decoded := jsonString(value)
		s.add(decoded)
		if strings.ContainsRune(decoded, utf8.RuneError) { // other decoders keep what Go replaces
			s.add(written[1 : len(written)-1])
		}
	default:
		s.add(written)
		if strings.ContainsAny(written, ".eE") || written == "-0" { // 7.0 and 70e-1 are both 7
			f, _ := strconv.ParseFloat(written, 64) // infinite if out of range
			if f == 0 {
				f = 0 // without its sign
			}
			s.add(strconv.FormatFloat(f, 'f', -1, 64))
		}
	}
}
