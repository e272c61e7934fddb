package jwtclaims

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Token is a token that has passed [tokenVerifier.Verify].
type Token struct {
	text  string
	entry *entry
}

// claim is an element of the list of claims that have been read from a token.
type claim struct {
	name, value string
	list        []string // the elements, if the claim is a list
	next        *claim
}

// size returns how much c counts toward maxCachedBytes.
func (c *claim) size() int {
	size := claimOverhead + len(c.value)
	for _, element := range c.list {
		size += elementOverhead + len(element)
	}
	return size
}

// maxCachedBytes bounds the claims that an entry keeps, counting claimOverhead for each.
const (
	maxCachedBytes  = 512
	claimOverhead   = 64
	elementOverhead = 16
)

// Claim returns a string claim, or the JSON text of a number or boolean. It returns
// "" for any other claim and for one that is absent. The name is tried literally,
// then as a dotted path through nested objects.
func (t Token) Claim(name string) (string, error) {
	c, err := t.read(name)
	if err != nil {
		return "", err
	}
	return c.value, nil
}

// List returns the strings, numbers and booleans in a claim that is a list, for reading only.
func (t Token) List(name string) []string {
	c, err := t.read(name)
	if err != nil {
		return nil
	}
	return c.list
}

// read returns a claim from the token's cache entry, or else decodes it.
func (t Token) read(name string) (*claim, error) {
	first := t.entry.claims.Load()
	cached := 0
	for c := first; c != nil; c = c.next {
		if c.name == name {
			return c, nil
		}
		cached += c.size()
	}
	payload, err := parser.DecodeSegment(strings.Split(t.text, ".")[1])
	if err != nil {
		return nil, errMalformed
	}
	encoded := find(payload, name)
	value, err := text(encoded)
	if err != nil {
		return nil, err
	}
	if by := t.entry.by; by.QualifySubject && name == "sub" && value != "" {
		value = by.Issuer + subjectMark + value
	}
	c := &claim{name: name, value: value, list: elements(encoded), next: first}
	if cached+c.size() <= maxCachedBytes {
		t.entry.claims.CompareAndSwap(first, c) // the loser of a race decodes again next time
	}
	return c, nil
}

// elements returns the text of each element of a JSON array that has one, or nil for any other value.
func elements(value []byte) []string {
	var encoded []json.RawMessage
	if !bytes.HasPrefix(value, []byte("[")) || json.Unmarshal(value, &encoded) != nil {
		return nil
	}
	var list []string
	for _, element := range encoded {
		if s, _ := text(element); s != "" {
			list = append(list, s)
		}
	}
	return list
}

// find returns the JSON value at name in object, or nil. A member's own name may
// contain dots; the longest one that leads to a value wins.
func find(object []byte, name string) []byte {
	var members map[string]json.RawMessage
	if json.Unmarshal(object, &members) != nil {
		return nil
	}
	if value, ok := members[name]; ok {
		return value
	}
	for dot := strings.LastIndexByte(name, '.'); dot >= 0; dot = strings.LastIndexByte(name[:dot], '.') {
		if inner, ok := members[name[:dot]]; ok {
			if value := find(inner, name[dot+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// text converts a valid JSON value to the text of a claim.
func text(value []byte) (string, error) {
	switch {
	case len(value) == 0 || value[0] == '{' || value[0] == '[' || value[0] == 'n':
		return "", nil
	case value[0] != '"':
		return string(value), nil
	case !utf8.Valid(value):
		return "", errNotUTF8
	}
	return unescape(value[1 : len(value)-1]), nil
}

// unescape resolves the escapes of a valid JSON string. encoding/json would turn
// every lone surrogate into U+FFFD, which gives different users one value. Here it
// keeps its own three bytes (WTF-8), which no valid text contains.
func unescape(s []byte) string {
	var out []byte
	for {
		plain, rest, escaped := bytes.Cut(s, []byte(`\`))
		out = append(out, plain...)
		if !escaped {
			return string(out)
		}
		if rest[0] != 'u' {
			out = append(out, "\"\\/\b\f\n\r\t"[strings.IndexByte(`"\/bfnrt`, rest[0])])
			s = rest[1:]
			continue
		}
		r := hexRune(rest[1:5])
		s = rest[5:]
		if bytes.HasPrefix(s, []byte(`\u`)) {
			if pair := utf16.DecodeRune(r, hexRune(s[2:6])); pair != utf8.RuneError {
				r = pair
				s = s[6:]
			}
		}
		if utf16.IsSurrogate(r) {
			out = append(out, 0xED, 0x80|byte(r>>6&0x3F), 0x80|byte(r&0x3F))
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
}

func hexRune(digits []byte) rune {
	n, _ := strconv.ParseUint(string(digits), 16, 16) // the JSON is valid
	return rune(n)
}
