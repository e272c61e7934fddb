package policy

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"
)

// KeyKind is where a part of a key came from. It is part of the counter's
// identity: a header that holds an address is not that address.
type KeyKind string

// The kinds of parts that are taken from a request.
const (
	KeyIP      KeyKind = "ip"      // the client's address, as a prefix
	KeyHeader  KeyKind = "header"  // a header, by its name in lower case
	KeyCookie  KeyKind = "cookie"  // a cookie, by its name
	KeyPath    KeyKind = "path"    // a segment of the path, by the name of its wildcard; without name, the path
	KeyPattern KeyKind = "pattern" // the pattern of the route
	KeyMethod  KeyKind = "method"  // the method
	KeyHost    KeyKind = "host"    // the requested host
	KeyQuery   KeyKind = "query"   // a parameter of the query, by its name
	KeyAttr    KeyKind = "attr"    // a custom attribute, by its name
	KeyGlobal  KeyKind = "global"  // one counter for all requests
	KeyFunc    KeyKind = "func"    // the result of the application's key function
	KeyJWT     KeyKind = "jwt"     // a claim of the request's token, by its name
	KeyBody    KeyKind = "body"    // a field of the body, by its name
)

// keyKinds are the prefixes that mark a key as joined in every policy. KeyJWT and KeyBody
// do so only in policies that use them: elsewhere "jwt:abc" is a plain key, under which
// quotas and overrides may be stored.
var keyKinds = []KeyKind{
	KeyIP, KeyHeader, KeyCookie, KeyPath, KeyPattern, KeyMethod, KeyHost, KeyFunc,
	KeyQuery, KeyAttr, KeyGlobal,
}

// KeyPart is one part of a key.
type KeyPart struct {
	// Kind is where Value came from.
	Kind KeyKind
	// Name distinguishes parts of one kind, such as the header's name. It is empty for
	// kinds without names.
	Name string
	// Value is the request's value. All requests with an empty value share a counter.
	Value string
}

// JoinKey joins parts into one key, such as
//
//	header:x-api-key=secret&path:tenant=acme
//
// Different parts never give the same key. '&' and '%' in names and values, '=' in names,
// control characters and invalid UTF-8 are escaped as %XX. A part with an empty value is
// written without '='.
//
// The result is never longer than MaxKeyBytes. The end of a longer key, such as one with
// a large token, is replaced by "%sha256=" and the hexadecimal SHA-256 of the whole key.
// No value can imitate that, because an escape has two hexadecimal digits.
func JoinKey(parts ...KeyPart) string {
	var room [128]byte
	b := room[:0]
	for i := range parts {
		p := &parts[i]
		if i > 0 {
			b = append(b, '&')
		}
		b = append(b, p.Kind...)
		if p.Name != "" {
			b = appendEscaped(append(b, ':'), p.Name, '=')
		}
		if p.Value != "" {
			b = appendEscaped(append(b, '='), p.Value, '&')
		}
	}
	return shortenKey(string(b))
}

const (
	hashMark = "%sha256="
	// keptPrefixBytes is the minimum length of the prefix that shortenKey preserves, so
	// that prefix overrides still match.
	keptPrefixBytes = MaxKeyBytes - len(hashMark) - 2*sha256.Size - utf8.UTFMax
)

// shortenKey replaces the end of a key longer than MaxKeyBytes with a hash of the key.
func shortenKey(key string) string {
	if len(key) <= MaxKeyBytes {
		return key
	}
	end := keptPrefixBytes + utf8.UTFMax
	for !utf8.RuneStart(key[end]) {
		end--
	}
	hash := sha256.Sum256([]byte(key))
	return key[:end] + hashMark + hex.EncodeToString(hash[:])
}

// PlainKey converts a value from the application's own key function to a key. It normally
// returns the value unchanged, so that the key can be looked up by it. It wraps the value
// in a KeyFunc part if it fails [CheckKey], or if it looks like a result of [JoinKey] and
// so could name another client's counter.
func PlainKey(value string) string {
	if isJoinedKey(value) || CheckKey(value) != nil {
		return JoinKey(KeyPart{Kind: KeyFunc, Value: value})
	}
	return value
}

// isJoinedKey reports whether key begins like a result of JoinKey.
func isJoinedKey(key string) bool { return slices.Contains(keyKinds, firstKind(key)) }

// firstKind returns the kind of the first part of a joined key.
func firstKind(key string) KeyKind {
	if end := strings.IndexAny(key, ":=&"); end >= 0 {
		key = key[:end]
	}
	return KeyKind(key)
}

// appendEscaped appends s, escaping '%', '&', extra, control characters and invalid UTF-8
// as %XX.
func appendEscaped(b []byte, s string, extra byte) []byte {
	const digits = "0123456789ABCDEF"
	done := 0 // s[:done] has been appended
	for i := 0; i < len(s); i++ {
		c := s[i]
		if (c > '&' && c < 0x7f && c != extra) || (c >= ' ' && c < '%') {
			continue
		}
		if _, size := utf8.DecodeRuneInString(s[i:]); size > 1 { // an invalid byte has size 1
			i += size - 1
			continue
		}
		b = append(append(b, s[done:i]...), '%', digits[c>>4], digits[c&15])
		done = i + 1
	}
	return append(b, s[done:]...)
}
