package policy

import (
	"errors"
	"fmt"
	"net/netip"
	"net/textproto"
	"slices"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// source is a place in a request from which a key part, condition, tier or count is read.
type source struct {
	kind    KeyKind
	name    string      // as written in keys; lower case for a header
	lookup  string      // for a header, its canonical name
	capture int         // for path:NAME, the index into captures
	lower   bool        // the value is put in lower case
	trimmed bool        // the space around the value is removed
	bits    AddressBits // for ip/BITS, the prefix lengths that replace the node's
}

// sourceForms are the ways to write a source, for messages.
const sourceForms = "ip, ip/BITS, header:NAME, cookie:NAME, query:NAME, path, path:NAME, method, host, attr:NAME, " +
	"jwt:CLAIM, body:FIELD, lower(SOURCE), trim(SOURCE) or global"

var (
	namedKinds = []string{string(KeyHeader), string(KeyCookie), string(KeyQuery), string(KeyPath), string(KeyAttr), string(KeyJWT), string(KeyBody)}
	bareKinds  = []string{string(KeyIP), string(KeyPath), string(KeyMethod), string(KeyHost), string(KeyGlobal)}
)

// parseSource parses a source such as "header:X-Api-Key". captured holds the names that
// the policy's path patterns capture.
func parseSource(written string, captured []string) (source, error) {
	if function, inner, closed := CutSourceFunction(written); function != "" {
		if !closed {
			return source{}, fmt.Errorf("%s( needs one source and a closing parenthesis: write %[1]s(query:user) | %[1]s(attr:user)", function)
		}
		return parseFunction(function, inner, captured)
	}
	if lengths, ok := strings.CutPrefix(written, "ip/"); ok {
		return parseAddressSource(lengths)
	}
	kind, name, named := strings.Cut(written, ":")
	s := source{kind: KeyKind(kind), name: name}
	all := slices.Concat(bareKinds, namedKinds)
	switch {
	case written == "":
		return s, fmt.Errorf("must be %s", sourceForms)
	case !slices.Contains(all, kind):
		return s, fmt.Errorf("must be %s, got %q%s", sourceForms, clip(written), didYouMean(kind, all))
	case named && !slices.Contains(namedKinds, kind):
		return s, fmt.Errorf("%s has no name: write %[1]s alone, not %q", kind, clip(written))
	case !named && !slices.Contains(bareKinds, kind):
		return s, fmt.Errorf("%s needs a name: write %[1]s:NAME", kind)
	case named && s.kind != KeyPath:
		return namedSource(s.kind, name)
	case named:
		s.capture = slices.Index(captured, name)
		if s.capture < 0 {
			return s, fmt.Errorf("path:%s needs a segment {%[1]s} in every match.path%s", clip(name), didYouMean(name, captured))
		}
	}
	return s, nil
}

// parseFunction parses the source inside lower() or trim().
func parseFunction(function, inner string, captured []string) (source, error) {
	s, err := parseSource(inner, captured)
	applies := &s.lower
	if function == FunctionTrim {
		applies = &s.trimmed
	}
	if err == nil && (*applies || s.kind == KeyIP || s.kind == KeyGlobal || s.kind == KeyMethod) {
		return s, fmt.Errorf("%s has one spelling already: remove %s()", clip(s.String()), function)
	}
	*applies = true
	return s, err
}

// parseAddressSource reads what follows "ip/": a prefix length for IPv4, one for IPv6, or both.
func parseAddressSource(written string) (source, error) {
	first, second, both := strings.Cut(written, "/")
	ipv4, _ := strconv.Atoi(first)
	ipv6, _ := strconv.Atoi(second)
	switch {
	case !both && ipv4 > 32 && ipv4 <= 128:
		ipv6 = ipv4
		ipv4 = 0
	case ipv4 < 1 || ipv4 > 32 || (both && (ipv6 < 1 || ipv6 > 128)):
		return source{}, fmt.Errorf("write ip/24 for IPv4 networks (1 to 32 bits), ip/48 for IPv6 networks (33 to 128), or ip/24/48 for both, not %q", clip("ip/"+written))
	}
	return source{kind: KeyIP, bits: AddressBits{ipv4, ipv6}}, nil
}

// builtinFields are the members of a check's attributes that are not custom attributes.
var builtinFields = []string{"ip", "method", "host", "path", "query", "headers", "cookies"}

// namedSource validates name and returns the source kind:name. kind must not be KeyPath.
func namedSource(kind KeyKind, name string) (source, error) {
	s := source{kind: kind, name: name}
	switch {
	case kind == KeyHeader && strings.EqualFold(name, "host"):
		return s, errors.New("Host is not available as a header: use host")
	case (kind == KeyHeader || kind == KeyCookie) && !httpsyntax.IsToken(name):
		return s, fmt.Errorf("%s needs a valid name, such as X-Api-Key or session, got %q", kind, clip(name))
	case kind == KeyAttr && slices.Contains(builtinFields, name):
		return s, fmt.Errorf("%q is a built-in request field, not an attribute: write ip, method, host, path, query:NAME, header:NAME or cookie:NAME", name)
	case name == "" || strings.ContainsAny(name, "| \t\r\n"):
		return s, fmt.Errorf("%s needs a name without spaces and |, got %q", kind, clip(name))
	}
	if kind == KeyHeader {
		s.name = strings.ToLower(name)
		s.lookup = textproto.CanonicalMIMEHeaderKey(name)
	}
	return s, nil
}

// String returns the source as it is written in a policy, with a canonical header name.
func (s *source) String() string {
	text := string(s.kind)
	switch {
	case s.lookup != "":
		text += ":" + s.lookup
	case s.name != "":
		text += ":" + s.name
	}
	for _, bits := range []int{s.bits.IPv4, s.bits.IPv6} {
		if bits > 0 {
			text += "/" + strconv.Itoa(bits)
		}
	}
	if s.lower {
		text = FunctionLower + "(" + text + ")"
	}
	if s.trimmed {
		text = FunctionTrim + "(" + text + ")"
	}
	return text
}

// trim removes the space around a header's value (RFC 9110, section 5.5). HTTP/1 has
// done so already, but HTTP/2 may not have.
func (s *source) trim(value string) string {
	if s.kind == KeyHeader && value != "" && (value[0] <= ' ' || value[len(value)-1] <= ' ') {
		return strings.Trim(value, " \t")
	}
	return value
}

// normalize returns the spelling that all equivalent values share.
func (s *source) normalize(value string) string {
	if s.isCredential() {
		value = httpsyntax.NormalCredentials(value)
	}
	if s.kind == KeyCookie {
		value = httpsyntax.NormalEscapes(value)
	}
	if s.trimmed {
		value = usertext.Trim(value)
	}
	if s.lower {
		return usertext.Lower(value)
	}
	return value
}

// isCredential reports whether s is a header such as Authorization, whose value has a
// scheme.
func (s *source) isCredential() bool {
	return s.kind == KeyHeader && httpsyntax.IsCredentialHeader(s.name)
}

// network returns the client's network for an ip source: its address masked to the prefix length
// of s, or v's address key if s sets none.
func (s *source) network(v *view) string {
	if bits := s.bits.forAddr(v.address()); bits > 0 && v.address().IsValid() {
		return netip.PrefixFrom(v.address(), bits).Masked().String()
	}
	return v.IPKey()
}
