package httpsyntax

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"
)

// json searches a body that starts with a JSON object. A streaming decoder accepts
// anything after the object, and may go on to read further objects.
func (s *search) json(text []byte) {
	d := json.NewDecoder(bytes.NewReader(text))
	for bytes.HasPrefix(bytes.TrimLeft(text[d.InputOffset():], " \t\r\n"), []byte("{")) {
		if s.object(d, s.name) != nil {
			s.unreadable = true // a lenient parser may accept comments or NaN
			return
		}
	}
}

// object searches the object that d is at. Names match in any letter case, as in
// encoding/json, and a dot in name is either literal or a step into a nested object.
func (s *search) object(d *json.Decoder, name string) error {
	if _, err := d.Token(); err != nil {
		return err
	}
	var value json.RawMessage
	for d.More() {
		token, err := d.Token()
		if err != nil {
			return err
		}
		if err := d.Decode(&value); err != nil {
			return err
		}
		member, _ := token.(string)
		if strings.EqualFold(member, name) {
			s.jsonValue(value)
		} else if rest, ok := cutPath(name, member); ok && value[0] == '{' {
			if err := s.object(json.NewDecoder(bytes.NewReader(value)), rest); err != nil {
				return err
			}
		}
	}
	_, err := d.Token()
	return err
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
		s.unreadable = true // JavaScript would turn ["ana"] into "ana"
	case 't', 'f':
		s.add(written)
	case '"':
		var decoded string
		_ = json.Unmarshal(value, &decoded) // it is a valid string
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
