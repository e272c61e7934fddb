package suggest

import (
	"errors"
	"fmt"
	"net/textproto"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/policy"
)

// MissingKeyError says that no request in the logs has a value for a part of the key.
type MissingKeyError struct{ Part string }

func (e *MissingKeyError) Error() string {
	return fmt.Sprintf("no request in the logs has a value for the key %q", e.Part)
}

// keyFields validates a policy's key, and returns the fields of a record that it reads.
func keyFields(key []string) (keep accesslog.SortFields, err error) {
	if len(key) == 0 || slices.ContainsFunc(key, func(part string) bool { return !utf8.ValidString(part) }) {
		return keep, errors.New("must be a source such as ip or header:X-Api-Key")
	}
	for _, part := range key {
		for source := range strings.SplitSeq(part, "|") {
			source = policy.BareSource(source)
			switch kind, name, named := strings.Cut(source, ":"); policy.KeyKind(kind) {
			case policy.KeyHeader:
				keep.Headers = append(keep.Headers, textproto.CanonicalMIMEHeaderKey(name))
			case policy.KeyCookie:
				keep.Headers = append(keep.Headers, "Cookie")
			case policy.KeyAttr:
				keep.Attrs = append(keep.Attrs, name)
			case policy.KeyQuery:
				keep.Query = true
			case policy.KeyHost:
				keep.Host = true
			case policy.KeyPath:
				keep.Path = true
				if named {
					return keep, fmt.Errorf("%q needs a path pattern, which suggest does not take: use another key", source)
				}
			case policy.KeyJWT, policy.KeyBody:
				return keep, fmt.Errorf("%q cannot be read from a log: if a field holds the value, use --field attr:id=FIELD --key attr:id", source)
			default:
			}
		}
	}
	p := policy.Default()
	p.Key = key
	if faults := policy.InputErrors(p.Validate()); len(faults) > 0 {
		if strings.Contains(strings.Join(key, ""), ",") {
			return keep, fmt.Errorf("%s; for a key with several parts, repeat --key", faults[0].Detail)
		}
		return keep, errors.New(faults[0].Detail)
	}
	return keep, nil
}

// keyCoverage counts the requests that lack each part of the key.
type keyCoverage struct {
	key      []string
	requests int
	lacking  []int // by part
	// unseen has each part's first alternative until a request uses it. It is empty for a
	// part without alternatives.
	unseen    []string
	byAddress bool // some request was keyed by its address
}

func newKeyCoverage(key []string) *keyCoverage {
	c := &keyCoverage{key: key, lacking: make([]int, len(key)), unseen: make([]string, len(key))}
	for i, part := range key {
		if first, _, ok := strings.Cut(part, "|"); ok && !strings.HasPrefix(policy.BareSource(first), string(policy.KeyIP)) {
			c.unseen[i] = policy.BareSource(first)
		}
	}
	return c
}

// add counts a key as policy.JoinKey writes it.
func (c *keyCoverage) add(key string) {
	if strings.HasPrefix(key, "method=preflight&") {
		return // browsers send these without credentials, and they are counted by address
	}
	c.requests++
	for i := 0; key != ""; i++ {
		var part string
		part, key, _ = strings.Cut(key, "&")
		source, _, hasValue := strings.Cut(part, "=")
		standsIn := source == string(policy.KeyIP) && !hasAddress(c.key[i])
		if part == "ip=unknown" || standsIn || (!hasValue && part != string(policy.KeyGlobal)) {
			c.lacking[i]++
		}
		c.byAddress = c.byAddress || source == string(policy.KeyIP)
		if strings.EqualFold(source, c.unseen[i]) {
			c.unseen[i] = ""
		}
	}
}

// hasAddress reports whether the client's address is among the sources of a key's part.
func hasAddress(part string) bool {
	return slices.ContainsFunc(strings.Split(part, "|"), func(source string) bool {
		return strings.HasPrefix(policy.BareSource(source), string(policy.KeyIP))
	})
}

// check returns a warning for each part that some requests lack, or an error if all do.
func (c *keyCoverage) check() (warnings []string, err error) {
	for i, n := range c.lacking {
		if first := c.unseen[i]; first != "" {
			warnings = append(warnings, fmt.Sprintf("no request has a value for %q, so the limit was not measured on such clients; "+
				"if the log has it under another name, map it with --field", first))
		}
		switch {
		case n == c.requests:
			return nil, &MissingKeyError{c.key[i]}
		case n == 0:
		case strings.HasSuffix(c.key[i], string(policy.KeyIP)) && !strings.Contains(c.key[i], ":"):
			warnings = append(warnings, fmt.Sprintf("%d of %d requests have no client address, and count as one client", n, c.requests))
		default:
			warnings = append(warnings, fmt.Sprintf("%d of %d requests have no value for %q, and count by their address", n, c.requests, c.key[i]))
		}
	}
	return warnings, nil
}
