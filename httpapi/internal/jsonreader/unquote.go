package jsonreader

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"unicode/utf8"
	"unsafe"
)

var (
	errNotUTF8   = errors.New("must be valid UTF-8")
	errSurrogate = errors.New("has an escaped surrogate without its other half, which is no character")
)

// unquote reads a string. One that is not valid Unicode is an error, and is returned as it was written.
func (r *Reader) unquote() (string, error) {
	quoted, plain := r.quoted()
	written := quoted[1 : len(quoted)-1]
	if plain {
		return string(written), nil
	}
	if !utf8.Valid(written) {
		return string(written), errNotUTF8
	}
	if bytes.IndexByte(written, '\\') < 0 {
		return string(written), nil
	}
	text, err := jsontext.AppendUnquote(nil, quoted)
	if err != nil { // the syntax and the UTF-8 are valid, so nothing else can be wrong
		return string(written), errSurrogate
	}
	return unsafe.String(unsafe.SliceData(text), len(text)), nil //nolint:gosec // nothing else refers to text
}
