package jsonreader

import (
	"encoding/json"
	"errors"
	"testing"
)

func TestEscapesMeanTheSameAsInEncodingJSON(t *testing.T) {
	t.Parallel()
	parts := []string{``, `é`, `n`, `\"`, `\\`, `\/`, `\b`, `\f`, `\n`, `\r`, `\t`, `\u0041`, `\ud83d\udc26`, `\ufffd`}
	for _, first := range parts {
		for _, second := range parts {
			quoted := []byte(`"` + first + second + `"`)
			var want string
			if err := json.Unmarshal(quoted, &want); err != nil {
				t.Fatal(err)
			}
			if got, err := (&Reader{data: quoted}).unquote(); got != want || err != nil {
				t.Errorf("%s: got %q, %v", quoted, got, err)
			}
		}
	}
}

func TestInvalidUnicodeIsRefusedAndKeptAsWritten(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]error{
		"caf\xe9":         errNotUTF8,
		"\xed\xa0\x80":    errNotUTF8,
		"\xff" + `\ud800`: errNotUTF8,
		`\ud800`:          errSurrogate,
		`\ud800\u0041`:    errSurrogate,
		`\udc26\ud83d`:    errSurrogate,
	} {
		if got, err := (&Reader{data: []byte(`"` + written + `"`)}).unquote(); got != written || !errors.Is(err, want) {
			t.Errorf("%q: got %q, %v, want %v", written, got, err, want)
		}
	}
}
