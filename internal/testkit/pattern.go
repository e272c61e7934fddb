package testkit

import (
	"regexp"
	"slices"
	"strings"
)

// exactPattern returns the -run pattern that matches only the named test.
func exactPattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}

// selects reports whether a -run pattern matches the named test itself, and not only a parent.
func selects(pattern, name string) bool {
	return len(subtestPatterns(pattern, name)) > 0
}

// narrowPattern returns a -run pattern for the named test alone, with the subtests that pattern runs.
func narrowPattern(pattern, name string) string {
	var alternatives []string
	for _, subtests := range subtestPatterns(pattern, name) {
		levels := append([]string{exactPattern(name)}, subtests...)
		alternatives = append(alternatives, strings.Join(levels, "/"))
	}
	if len(alternatives) == 0 {
		return exactPattern(name)
	}
	return strings.Join(alternatives, "|")
}

// subtestPatterns returns, for each alternative of a -run pattern that matches every level of
// name, the levels that are left for subtests.
func subtestPatterns(pattern, name string) [][]string {
	if pattern == "" {
		return nil
	}
	names := strings.Split(name, "/")
	depth := len(names)

	var left [][]string
	for _, alternative := range splitPattern(pattern, '|') {
		levels := splitPattern(alternative, '/')
		if len(levels) >= depth && slices.EqualFunc(levels[:depth], names, matchesLevel) {
			left = append(left, levels[depth:])
		}
	}
	return left
}

func matchesLevel(pattern, name string) bool {
	pattern = strings.ReplaceAll(pattern, " ", "_") // as in the names of subtests
	matched, err := regexp.MatchString(pattern, name)
	return err == nil && matched
}

// splitPattern splits at each separator outside brackets and parentheses, as package testing does.
func splitPattern(pattern string, separator byte) []string {
	var parts []string
	var start, brackets, parentheses int
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case c == '[':
			brackets++
		case brackets > 0:
			if c == ']' {
				brackets--
			}
		case c == '(':
			parentheses++
		case c == ')':
			parentheses--
		case c == separator && parentheses == 0:
			parts = append(parts, pattern[start:i])
			start = i + 1
		}
	}
	return append(parts, pattern[start:])
}
