package restapi

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"net/http"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/murmurate/murmurate/internal/web/problem"
)

var (
	errCompressed = problem.New(http.StatusUnsupportedMediaType, "compressed bodies are not supported: send plain JSON without Content-Encoding")
	errUTF16      = problem.Invalid("", "starts with a UTF-16 byte order mark but is not valid UTF-16: send UTF-8")
)

// compressed reports whether body has a content coding or starts like gzip. Some clients put a
// charset in Content-Encoding, so an unknown value counts only if the body is not JSON.
func compressed(h http.Header, body []byte) bool {
	unknown := false
	for _, line := range h["Content-Encoding"] {
		for coding := range strings.SplitSeq(line, ",") {
			switch strings.ToLower(strings.TrimSpace(coding)) {
			case "", "identity":
			case "gzip", "x-gzip", "deflate", "br", "zstd", "compress":
				return true
			default:
				unknown = true
			}
		}
	}
	return bytes.HasPrefix(body, []byte("\x1f\x8b")) || (unknown && !json.Valid(body))
}

// toUTF8 decodes a body that starts with a byte order mark, and returns any
// other unchanged.
func toUTF8(body []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(body, []byte("\xff\xfe")):
		return fromUTF16(body[2:], binary.LittleEndian)
	case bytes.HasPrefix(body, []byte("\xfe\xff")):
		return fromUTF16(body[2:], binary.BigEndian)
	}
	return bytes.TrimPrefix(body, []byte("\ufeff")), nil
}

// fromUTF16 converts data to UTF-8, and refuses unpaired surrogates. Library decoders replace
// those with U+FFFD, which would give different keys one counter.
func fromUTF16(data []byte, order binary.ByteOrder) ([]byte, error) {
	if len(data)%2 != 0 {
		return nil, errUTF16
	}
	text := make([]byte, 0, len(data)/2)
	for ; len(data) > 0; data = data[2:] {
		c := rune(order.Uint16(data))
		if utf16.IsSurrogate(c) {
			data = data[2:]
			if len(data) == 0 {
				return nil, errUTF16
			}
			c = utf16.DecodeRune(c, rune(order.Uint16(data)))
			if c == utf8.RuneError {
				return nil, errUTF16
			}
		}
		text = utf8.AppendRune(text, c)
	}
	return text, nil
}
