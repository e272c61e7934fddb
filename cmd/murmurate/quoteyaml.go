package main

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// escapeText replaces what a terminal would act on or hide with Go's escapes, such as \x1b
// and \u202e. Newlines and tabs stay.
func escapeText(s string) string { return replaceUnprintable(s, "\n\t", goEscape) }

// escapeLine is escapeText for a text that must stay in one cell or line.
func escapeLine(s string) string { return replaceUnprintable(s, "", goEscape) }

// escapeJSON is escapeText for compact JSON, and does not change what that decodes to.
// Package json escapes only the controls below U+0020, and two line separators.
func escapeJSON(s string) string {
	return replaceUnprintable(s, "\n", func(char string) (escaped string) {
		for _, unit := range utf16.Encode([]rune(char)) {
			escaped += fmt.Sprintf(`\u%04x`, unit)
		}
		return escaped
	})
}

func goEscape(char string) string { return strings.Trim(strconv.Quote(char), `"`) }

// replaceUnprintable applies escape to each invalid byte, and to each unprintable character
// that is not in keep.
func replaceUnprintable(s, keep string, escape func(char string) string) string {
	var b strings.Builder
	b.Grow(len(s))
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		char := s[:size]
		if invalid := r == utf8.RuneError && size == 1; invalid || !strconv.IsPrint(r) && !strings.ContainsRune(keep, r) {
			char = escape(char)
		}
		b.WriteString(char)
		s = s[size:]
	}
	return b.String()
}

// quoteYAML puts the values that escapeText would change in double quotes, where YAML reads
// an escape as the character itself.
func quoteYAML(document string) string {
	var root yaml.Node
	if escapeText(document) == document || yaml.Unmarshal([]byte(document), &root) != nil {
		return document
	}
	var quote func(n *yaml.Node)
	quote = func(n *yaml.Node) {
		if escapeText(n.Value) != n.Value {
			n.Style = yaml.DoubleQuotedStyle
		}
		for _, child := range n.Content {
			quote(child)
		}
	}
	quote(&root)
	var b strings.Builder
	encoder := yaml.NewEncoder(&b)
	encoder.SetIndent(2)
	if encoder.Encode(&root) != nil || encoder.Close() != nil {
		return document
	}
	return b.String()
}
