package main

import (
	"context"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/policy"
)

// The commands that why advises name the client as the user did, because a token with a scope cannot
// use a fingerprint.

// endOfFlags goes before a key that begins with a dash.
const endOfFlags = "--"

// selector returns the words with which another command selects the counters of s, which why has found for
// key or, if that is empty, for the request that flags describe. It returns nil if only the fingerprint does.
func (c *client) selector(ctx context.Context, key string, flags *targetFlags, s *keyStatus) []string {
	words := flags.requestWords()
	if key != "" {
		words = c.keyWords(ctx, key, s)
	}
	if slices.ContainsFunc(words, func(word string) bool { return word != printable(word) }) {
		return nil
	}
	return words
}

// keyWords is selector for a key.
func (c *client) keyWords(ctx context.Context, given string, s *keyStatus) []string {
	const global = string(policy.KeyGlobal)
	if s.Shared {
		return []string{global}
	}

	// The node may have found a key that really has spaces, or a tenant that is named "global".
	key := plaintext.PastedKey(given)
	if (key != given || key == global) && !c.finds(ctx, target{key: key}, s) {
		return nil
	}

	// A policy keyed by a header counts a request without it by its address, but takes a key for the header's value.
	if _, err := netip.ParseAddr(key); err == nil && !policy.IsInline(s.Policy) && !c.isKeyedByAddress(ctx, s.Policy) {
		if c.finds(ctx, target{Attributes: map[string]any{"ip": key}}, s) {
			return []string{"--ip", key}
		}
	}
	if strings.HasPrefix(key, "-") {
		return []string{endOfFlags, key}
	}
	return []string{key}
}

// finds reports whether t has the fingerprint of s in that policy.
func (c *client) finds(ctx context.Context, t target, s *keyStatus) bool {
	t.Policy = s.Policy
	report, err := c.why(ctx, t)
	return err == nil && len(report.Policies) == 1 && report.Policies[0].Fingerprint == s.Fingerprint
}

// isKeyedByAddress reports whether the node has the named policy, and ip is a source of its key.
func (c *client) isKeyedByAddress(ctx context.Context, policyName string) bool {
	var list struct {
		Policies []struct {
			Name string   `json:"name"`
			Key  []string `json:"key"`
		} `json:"policies"`
	}
	a, err := c.get(ctx, "/v1/policies")
	if err != nil || json.Unmarshal(a.body, &list) != nil {
		return false
	}
	isAddress := func(source string) bool {
		kind, _, _ := strings.Cut(policy.BareSource(source), "/") // ip/24
		return kind == string(policy.KeyIP)
	}
	for _, p := range list.Policies {
		if p.Name == policyName && len(p.Key) == 1 {
			return slices.ContainsFunc(strings.Split(p.Key[0], "|"), isAddress)
		}
	}
	return false
}

// requestWords returns the flags that describe the request, with their values.
func (f *targetFlags) requestWords() (words []string) {
	add := func(flag string, values ...string) {
		for _, value := range values {
			if value != "" {
				words = append(words, flag, value)
			}
		}
	}
	add("--attr", f.attrs...)
	add("-H", f.headers...)
	add("--query", f.query...)
	add("--cookie", f.cookies...)
	add("--ip", plaintext.PastedKey(f.ip))
	add("--method", f.method)
	add("--host", f.host)
	add("--path", f.path)
	return words
}
