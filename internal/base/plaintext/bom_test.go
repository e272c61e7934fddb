package plaintext

import (
	"errors"
	"testing"
)

func TestDecode(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		data, want string
		err        error
	}{
		"nothing":                       {"", "", nil},
		"UTF-8":                         {"é\uFFFD", "é\uFFFD", nil},
		"UTF-8 with a mark":             {"\uFEFFé\uFFFD", "é\uFFFD", nil},
		"only a mark":                   {"\xff\xfe", "", nil},
		"a mark in the text":            {"a\uFEFF", "a\uFEFF", nil},
		"invalid UTF-8":                 {"\xe9a", "\xe9a", nil},
		"invalid UTF-8 with a mark":     {"\uFEFFa\xe9", "a\xe9", nil},
		"little-endian":                 {"\xff\xfea\x00\x3d\xd8\x26\xdc", "a🐦", nil},
		"big-endian":                    {"\xfe\xff\x00a\xd8\x3d\xdc\x26", "a🐦", nil},
		"an odd length":                 {"\xff\xfea\x00b", "a", ErrUTF16},
		"half of a surrogate pair":      {"\xff\xfea\x00\x3d\xd8b\x00", "a", ErrUTF16},
		"a pair in the wrong order":     {"\xfe\xff\xdc\x26\xd8\x3d", "", ErrUTF16},
		"UTF-16 of text already broken": {"\xff\xfea\x00\xfd\xff", "a", ErrUTF16},
	} {
		if got, err := Decode([]byte(tt.data)); string(got) != tt.want || !errors.Is(err, tt.err) {
			t.Errorf("%s: got %q, %v, want %q, %v", name, got, err, tt.want, tt.err)
		}
	}
}
