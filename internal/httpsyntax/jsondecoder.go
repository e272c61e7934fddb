package httpsyntax

import (
	"bytes"
	"encoding/json/jsontext"
	"sync"
)

// jsonDecoder reads JSON in place, so skipping a long prompt does not copy it. Like most servers, it
// accepts repeated names and invalid UTF-8.
type jsonDecoder struct {
	jsontext.Decoder
	input bytes.Buffer // the only kind of reader that jsontext does not copy
}

var (
	jsonDecoders = sync.Pool{New: func() any { return new(jsonDecoder) }}
	lenientJSON  = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}
)

func newJSONDecoder(text []byte) *jsonDecoder {
	d := jsonDecoders.Get().(*jsonDecoder)
	d.reset(text)
	return d
}

func (d *jsonDecoder) reset(text []byte) {
	d.input = *bytes.NewBuffer(text)
	d.Reset(&d.input, lenientJSON...)
}

func (d *jsonDecoder) release() {
	d.reset(nil) // the pool must not keep the body alive
	jsonDecoders.Put(d)
}

// jsonString decodes a JSON string. Like encoding/json, it replaces invalid Unicode with U+FFFD.
func jsonString(quoted []byte) string {
	var short [64]byte
	decoded, _ := jsontext.AppendUnquote(short[:0], quoted) // the error only reports a replacement
	return string(decoded)
}
