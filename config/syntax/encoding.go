package syntax

import (
	"unicode/utf8"

	"github.com/murmurate/murmurate/internal/base/plaintext"
)

// DecodeText returns data as UTF-8 without a byte order mark. It accepts UTF-8,
// and UTF-16 that begins with a byte order mark.
func DecodeText(data []byte) ([]byte, *Error) {
	text, err := plaintext.Decode(data)
	if err != nil {
		return nil, errorf(lineAt(text, len(text)), "%v", err)
	}
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRune(text[i:])
		// Zeros are valid UTF-8, but they come from UTF-32, or from UTF-16 without a mark.
		if r == 0 || (r == utf8.RuneError && size == 1) {
			return nil, errorf(lineAt(text, i), "invalid UTF-8 text (byte 0x%02x): save the file as UTF-8", text[i])
		}
		i += size
	}
	return text, nil
}
