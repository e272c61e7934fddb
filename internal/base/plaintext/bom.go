package plaintext

import (
	"bytes"
	"errors"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrUTF16 is the error for damaged UTF-16.
var ErrUTF16 = errors.New("invalid UTF-16 text: save the file as UTF-8")

// Decode removes a byte order mark from data, and converts the rest to UTF-8 if the mark is that of
// UTF-16. It does not validate UTF-8, and the result may share the memory of data.
//
// If UTF-16 is damaged, Decode returns the text before the damage, and ErrUTF16.
func Decode(data []byte) ([]byte, error) {
	if len(data) == 0 || data[0] < utf8.RuneSelf {
		return data, nil // no mark begins with ASCII, and this spares each request a copy of its body
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, err
	}

	// The library writes U+FFFD for damaged UTF-16, which would change a secret, or give two keys one
	// counter. UTF-16 that already had this character is refused too.
	converted := !bytes.HasSuffix(data, text)
	if before, _, damaged := bytes.Cut(text, []byte("\uFFFD")); converted && damaged {
		return before, ErrUTF16
	}
	return text, nil
}
