package response

import (
	"strings"
	"testing"
)

func TestEncodeGRPCMessage(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]string{
		"100% für\r\nyou":         "100%25 f%C3%BCr%0D%0Ayou",
		"\xff":                    "%EF%BF%BD",
		strings.Repeat("é", 1000): strings.Repeat("%C3%A9", MaxGRPCMessage/6),
	} {
		if got := encodeGRPCMessage(message); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
