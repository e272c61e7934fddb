package accesslog

import (
	"errors"
	"strings"
)

// parseLogfmt reads a line of key=value pairs. The keys mean what they do in JSON.
func (p *parser) parseLogfmt(s string) error {
	if _, _, ok := cutKey(s); !ok {
		return errUnknown
	}
	p.reset()
	p.format = Logfmt
	p.continued = 0
	pairs := 0
	hasDyno := false
	hasStatus := false
	service := ""
	for s != "" {
		key, rest, ok := cutKey(s)
		if !ok { // a key without a value
			_, s = cutToken(s)
			continue
		}
		var value string
		value, s, ok = cutLogfmtValue(rest)
		if !ok {
			return errOpenQuote
		}
		pairs++
		p.set(p.names.field(key), value)
		switch key {
		case "dyno":
			hasDyno = true
		case "status":
			hasStatus = true
		case "service":
			service = value
		}
	}
	switch {
	case pairs < 2:
		return errUnknown
	case p.heroku.source == herokuRouter && p.has(roleMethod) && !hasStatus:
		return errors.New("the line ends before the status")
	case hasDyno: // elsewhere than on Heroku, "service" is a name
		p.set(p.names.milliseconds, strings.TrimSuffix(service, "ms"))
	}
	return p.finishEvent()
}

// cutKey splits s after a leading "key=".
func cutKey(s string) (key, rest string, ok bool) {
	if s == "" || (!isLetter(s[0]) && s[0] != '_' && s[0] != '@' && s[0] < 0x80) {
		return "", "", false
	}
	for i := range len(s) {
		if s[i] == '=' {
			return s[:i], s[i+1:], true
		}
		if s[i] <= ' ' || s[i] == '"' {
			break
		}
	}
	return "", "", false
}

// cutLogfmtValue returns the value at the start of s, or false if its quote is not closed.
func cutLogfmtValue(s string) (value, rest string, ok bool) {
	if isQuoted(s) {
		// As in cutValue, only a quote that ends a word closes the value.
		for end := 1; ; end++ {
			i := closingQuote(s[end:])
			if i < 0 {
				return "", "", false
			}
			end += i
			rest = strings.TrimPrefix(s[end+1:], ",")
			if rest == "" || isBlank(rest[0]) {
				return unescape(s[1:end]), skipBlanks(rest), true
			}
		}
	}
	// A handwritten template can leave spaces unquoted, as in time=17/May/2024:10:05:03 +0200.
	// What follows then belongs to the value, unless it can be a key of its own.
	value, rest = cutToken(s)
	for continued := false; rest != ""; continued = true {
		word, after := cutToken(rest)
		if _, _, isPair := cutKey(word); isPair || (!continued && isBareKey(word)) {
			break
		}
		value = skipBlanks(s[:len(s)-len(rest)+len(word)])
		rest = after
	}
	return value, rest, true
}

func isBareKey(word string) bool {
	for i := range len(word) {
		if c := word[i]; !isLetter(c) && c != '_' && (i == 0 || (!isDigit(c) && c != '-' && c != '.')) {
			return false
		}
	}
	return true
}

// cutToken is cutWord for spaces and tabs.
func cutToken(s string) (word, rest string) {
	for i := range len(s) {
		if isBlank(s[i]) {
			return s[:i], skipBlanks(s[i+1:])
		}
	}
	return s, ""
}
