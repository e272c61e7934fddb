package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/base/plaintext"
)

var (
	errCompressed = response.NewProblem(http.StatusUnsupportedMediaType, "compressed bodies are not supported: send plain JSON without Content-Encoding")
	errUTF16      = response.Invalid("", "starts with a UTF-16 byte order mark but is not valid UTF-16: send UTF-8")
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
	text, err := plaintext.Decode(body)
	if err != nil {
		return nil, errUTF16
	}
	return text, nil
}
