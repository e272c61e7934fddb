package plaintext

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Escape replaces what a terminal would act on or hide with Go's escapes, such as \x1b
// and \u202e. Newlines and tabs stay.
func Escape(s string) string { return replaceUnprintable(s, "\n\t", goEscape) }

// EscapeLine is Text for a text that must stay in one cell or line.
func EscapeLine(s string) string { return replaceUnprintable(s, "", goEscape) }

// EscapeJSON is Text for compact JSON, and does not change what that decodes to.
// Package json escapes only the controls below U+0020, and two line separators.
func EscapeJSON(s string) string { return replaceUnprintable(s, "\n", jsonEscape) }

func goEscape(char string) string { return strings.Trim(strconv.Quote(char), `"`) }

func jsonEscape(char string) (escaped string) {
	for _, unit := range utf16.Encode([]rune(char)) {
		escaped += fmt.Sprintf(`\u%04x`, unit)
	}
	return escaped
}

// replaceUnprintable applies escape to each invalid byte, and to each unprintable character
// that is not in keep. It does not allocate if there is none.
func replaceUnprintable(s, keep string, escape func(char string) string) string {
	var b strings.Builder
	copied := 0
	for i := 0; i < len(s); {
		if ' ' <= s[i] && s[i] <= '~' {
			i++
			continue
		}
		r, size := utf8.DecodeRuneInString(s[i:])
		invalid := r == utf8.RuneError && size == 1
		printable := strconv.IsPrint(r) || strings.ContainsRune(keep, r)
		if invalid || !printable {
			b.WriteString(s[copied:i])
			b.WriteString(escape(s[i : i+size]))
			copied = i + size
		}
		i += size
	}
	if copied == 0 {
		return s
	}
	b.WriteString(s[copied:])
	return b.String()
}
