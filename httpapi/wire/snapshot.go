package wire

import (
	"errors"
	"net/netip"
	"slices"

	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// part is a kind of value in a request. The numbers are part of the protocol.
type part uint8

const (
	partHeader part = 1 + iota
	partCookie
	partQuery
	partLenientCookie
	partLenientQuery
	partAttr
	partClaim
	partBody
	partIPKey
	partPeerKey

	// The following parts are notes; see notes.go.
	partPaths
	partBodyDoubt
	partBodyUnreadable
	partClaimList
	partAmbiguousKeyHeader
	partCharged
)

// Lookup names one value of a request, such as a header.
type Lookup struct {
	part part
	name string
}

func (l *Lookup) code(c *coder) {
	number(c, &l.part)
	c.texts(&l.name)
}

type entry struct {
	Lookup
	values []string
}

// Snapshot is the part of a request that policies have read. It implements
// [policy.Attributes], [policy.Claims] and [policy.Body].
//
// In a client it reads from the request and records the values. In a node it replays them,
// and records what it lacks. It is not safe for concurrent use.
type Snapshot struct {
	source             policy.Attributes // nil in a node
	method, host, path string
	addr               netip.Addr
	entries            []entry
	missing            []Lookup
	charged            *policy.ChargeRecord // nil until it is decoded
}

// Record returns a snapshot that reads from source.
func Record(source policy.Attributes) *Snapshot {
	s := &Snapshot{source: source, method: source.Method(), host: source.Host(), path: source.Path(), addr: source.Addr()}
	s.noteRequest()
	return s
}

// Add records the given values.
func (s *Snapshot) Add(lookups []Lookup) {
	for _, l := range lookups {
		s.values(l.part, l.name)
	}
}

// Len is the number of recorded values.
func (s *Snapshot) Len() int { return len(s.entries) }

// Missing lists the values that were asked of a decoded snapshot, and that it lacks.
func (s *Snapshot) Missing() []Lookup { return s.missing }

func (s *Snapshot) code(c *coder) {
	c.texts(&s.method, &s.host, &s.path)
	addr := s.addr.AsSlice()
	c.bytes(&addr)
	if c.reading {
		s.addr, _ = netip.AddrFromSlice(addr) // the zero Addr if there is none
	}
	left := maxValues
	for i := range list(c, &s.entries, maxItems) {
		e := &s.entries[i]
		e.code(c)
		for j := range list(c, &e.values, left) {
			c.texts(&e.values[j])
		}
		left -= len(e.values)
	}
}

func (s *Snapshot) values(p part, name string) []string {
	l := Lookup{p, name}
	for i := range s.entries {
		if s.entries[i].Lookup == l {
			return s.entries[i].values
		}
	}
	if s.source == nil {
		if len(s.missing) < maxItems && !slices.Contains(s.missing, l) {
			s.missing = append(s.missing, l)
		}
		return nil
	}
	values := read(s.source, l)
	s.entries = append(s.entries, entry{l, values})
	s.noteValue(l)
	return values
}

func (s *Snapshot) first(p part, name string) string {
	if values := s.values(p, name); len(values) > 0 {
		return values[0]
	}
	return ""
}

// read returns the values that a request has at l.
func read(a policy.Attributes, l Lookup) (values []string) {
	switch l.part {
	case partHeader:
		return append([]string{a.Header(l.name)}, a.Repeats(policy.KeyHeader, l.name)...)
	case partCookie:
		return append([]string{a.Cookie(l.name)}, a.Repeats(policy.KeyCookie, l.name)...)
	case partQuery:
		return append([]string{a.Query(l.name)}, a.Repeats(policy.KeyQuery, l.name)...)
	case partLenientCookie:
		for _, line := range read(a, Lookup{partHeader, "Cookie"}) {
			values = httpsyntax.AppendCookies(values, line, l.name)
		}
	case partLenientQuery:
		if raw, ok := a.(interface{ RawQuery() string }); ok {
			return httpsyntax.AppendParameters(nil, raw.RawQuery(), l.name)
		}
	case partAttr:
		return []string{a.Attr(l.name)}
	case partClaim:
		if claims, ok := a.(policy.Claims); ok {
			return claimValues(claims.Claim(l.name))
		}
	case partBody:
		if body, ok := a.(policy.Body); ok {
			return body.BodyField(l.name)
		}
	case partPeerKey:
		if peer, ok := a.(interface{ PeerKey() string }); ok {
			return []string{peer.PeerKey()}
		}
		return []string{a.IPKey()}
	case partIPKey:
		return []string{a.IPKey()}
	default: // a node does not ask for notes
	}
	return values
}

// A claim is recorded as one of these states and a text. The token itself is not recorded.
const (
	claimVerified   = "v"
	claimUnverified = "u"
	claimNoKeys     = "k"
	claimInvalid    = "e"
)

func claimValues(value string, verified bool, err error) []string {
	switch {
	case errors.Is(err, policy.ErrCannotVerify):
		return []string{claimNoKeys, ""}
	case err != nil:
		return []string{claimInvalid, err.Error()}
	case verified:
		return []string{claimVerified, value}
	}
	return []string{claimUnverified, value}
}

// Claim implements [policy.Claims].
func (s *Snapshot) Claim(name string) (value string, verified bool, err error) {
	switch v := s.values(partClaim, name); {
	case len(v) != 2:
		return "", false, nil
	case v[0] == claimNoKeys:
		return "", false, policy.ErrCannotVerify
	case v[0] == claimInvalid && v[1] == httpsyntax.ErrSeveralTokens.Error():
		return "", false, httpsyntax.ErrSeveralTokens
	case v[0] == claimInvalid:
		return "", false, errors.New(v[1])
	default:
		return v[1], v[0] == claimVerified, nil
	}
}

// Method implements [policy.Attributes].
func (s *Snapshot) Method() string { return s.method }

// Host implements [policy.Attributes].
func (s *Snapshot) Host() string { return s.host }

// Path implements [policy.Attributes].
func (s *Snapshot) Path() string { return s.path }

// Addr implements [policy.Attributes].
func (s *Snapshot) Addr() netip.Addr { return s.addr }

// IPKey implements [policy.Attributes].
func (s *Snapshot) IPKey() string { return s.first(partIPKey, "") }

// PeerKey is the address key of the client or, failing that, of the connection.
func (s *Snapshot) PeerKey() string { return s.first(partPeerKey, "") }

// Header implements [policy.Attributes].
func (s *Snapshot) Header(name string) string { return s.first(partHeader, name) }

// Cookie implements [policy.Attributes].
func (s *Snapshot) Cookie(name string) string { return s.first(partCookie, name) }

// Query implements [policy.Attributes].
func (s *Snapshot) Query(name string) string { return s.first(partQuery, name) }

// Attr implements [policy.Attributes].
func (s *Snapshot) Attr(name string) string { return s.first(partAttr, name) }

// BodyField implements [policy.Body].
func (s *Snapshot) BodyField(name string) []string { return s.values(partBody, name) }

// Repeats implements [policy.Attributes].
func (s *Snapshot) Repeats(kind policy.KeyKind, name string) []string {
	p := partHeader
	switch kind {
	case policy.KeyCookie:
		p = partCookie
	case policy.KeyQuery:
		p = partQuery
	default:
	}
	values := s.values(p, name)
	return values[min(1, len(values)):]
}

// LenientValues returns the values of a cookie or parameter, including those that a strict
// parser drops. Package policy calls it in place of reading the whole Cookie header or query.
func (s *Snapshot) LenientValues(kind policy.KeyKind, name string) []string {
	if kind == policy.KeyCookie {
		return s.values(partLenientCookie, name)
	}
	return s.values(partLenientQuery, name)
}
