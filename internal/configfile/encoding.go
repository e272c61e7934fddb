package configfile

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
	"unicode/utf8"
)

// DecodeText returns data as UTF-8 without a byte order mark. It accepts UTF-8,
// and UTF-16 that begins with a byte order mark.
func DecodeText(data []byte) ([]byte, *Error) {
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")):
		return decodeUTF16(data[2:], binary.LittleEndian)
	case bytes.HasPrefix(data, []byte("\xfe\xff")):
		return decodeUTF16(data[2:], binary.BigEndian)
	}
	for i := 0; i < len(data); {
		r, size := utf8.DecodeRune(data[i:])
		if r == 0 || (r == utf8.RuneError && size == 1) {
			return nil, errorf(lineAt(data, i), "invalid UTF-8 text (byte 0x%02x): save the file as UTF-8", data[i])
		}
		i += size
	}
	return bytes.TrimPrefix(data, []byte("\ufeff")), nil
}

// decodeUTF16 reports damaged text. Library decoders substitute U+FFFD for it,
// which would silently change a key or a secret.
func decodeUTF16(data []byte, order binary.ByteOrder) ([]byte, *Error) {
	text := make([]byte, 0, len(data)/2)
	for len(data) >= 2 {
		r := rune(order.Uint16(data))
		size := 2
		if len(data) >= 4 {
			if pair := utf16.DecodeRune(r, rune(order.Uint16(data[2:]))); pair != utf8.RuneError {
				r = pair
				size = 4
			}
		}
		if r == 0 || utf16.IsSurrogate(r) {
			break
		}
		text = utf8.AppendRune(text, r)
		data = data[size:]
	}
	if len(data) > 0 {
		return nil, errorf(lineAt(text, len(text)), "invalid UTF-16 text: save the file as UTF-8")
	}
	return text, nil
}
