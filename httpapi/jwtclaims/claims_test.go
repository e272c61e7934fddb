package jwtclaims

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestClaims(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 2*maxCachedBytes)
	token := testkit.Value(withSecret().Verify(sign("HS256", secret, "", `{
		"sub": "ana", "id": 9007199254740993, "ratio": 1.50, "admin": false, "nothing": null, "roles": ["a"],
		"https://example.com/plan": "pro", "a.b": "literal", "a": {"b": "nested", "c": {"d": 7}},
		"https://example.com/claims": {"org": "acme"}, "long": "`+long+`", "twice": "first", "twice": "last",
		"escapes": "\u0061\/\n\"\\\ud83d\ude00", "high": "\ud800", "low": "\udc00\u0061", "two": "\ud800\ud800", "replacement": "\ufffd",
		"latin1": "`+"\xe9"+`"}`), 0))
	for range 2 {
		for name, want := range map[string]string{
			"sub": "ana", "SUB": "", "id": "9007199254740993", "ratio": "1.50", "admin": "false", "nothing": "", "roles": "", "a": "",
			"https://example.com/plan": "pro", "a.b": "literal", "a.c.d": "7", "a.c.e": "", "sub.x": "", "https://example.com/claims.org": "acme",
			"long": long, "twice": "last", "escapes": "a/\n\"\\😀",
			"high": "\xed\xa0\x80", "low": "\xed\xb0\x80a", "two": "\xed\xa0\x80\xed\xa0\x80", "replacement": "\uFFFD",
		} {
			if got, err := token.Claim(name); got != want || err != nil {
				t.Errorf("%s is %q, %v; want %q", name, got, err, want)
			}
		}
		if got, err := token.Claim("latin1"); got != "" || !errors.Is(err, errNotUTF8) {
			t.Errorf("invalid UTF-8 gives %q, %v", got, err)
		}
	}
	size := 0
	for c := token.entry.claims.Load(); c != nil; c = c.next {
		size += claimOverhead + len(c.value)
	}
	if size == 0 || size > maxCachedBytes {
		t.Errorf("the entry keeps %d bytes of claims", size)
	}
}

func TestValidTextSurvivesJSON(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		want := rapid.String().Draw(r, "text")
		if got, err := text(testkit.Value(json.Marshal(want))); got != want || err != nil {
			r.Fatalf("got %q, %v", got, err)
		}
	})
}
