package access

import (
	"encoding/hex"
	"net/http"
	"slices"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// Header carries a token when Authorization belongs to someone else, as it does in a gateway's request.
const Header = "X-Murmurate-Token"

// Anonymous is the name of a caller without a valid token.
const Anonymous = "anonymous"

// Requirement says which calls need a token.
type Requirement uint8

// The requirements.
const (
	// ForNothing is that of a node without tokens, where a local caller is an administrator.
	ForNothing Requirement = iota
	// ForAdministration lets anybody check.
	ForAdministration
	// ForEverything exempts only [Probe].
	ForEverything
)

// Entry is a caller with its tokens. It has several while one replaces another.
type Entry struct {
	// Caller may lack a Name. Each token is then named after its hash.
	Caller
	Tokens []string
}

// Table is the tokens in force. It is immutable.
type Table struct {
	requirement Requirement
	// byDigest needs no comparison in constant time: its timing could reveal only a part of a hash.
	byDigest  map[token.Digest]*Caller
	anonymous *Caller
	callers   []*Caller // including anonymous
}

// NewTable returns a table of the entries. A token that several entries have gets the highest of their roles.
func NewTable(requirement Requirement, entries ...Entry) *Table {
	t := &Table{requirement: requirement, byDigest: make(map[token.Digest]*Caller), anonymous: &Caller{Name: Anonymous}}
	if requirement != ForEverything {
		t.anonymous.Role = RoleCheck
	}
	t.callers = []*Caller{t.anonymous}
	for _, e := range entries {
		for _, text := range e.Tokens {
			digest := token.Hash(text)
			if earlier := t.byDigest[digest]; earlier != nil && earlier.Role >= e.Role {
				continue
			}
			caller := e.Caller
			if caller.Name == "" {
				caller.Name = "token:" + hex.EncodeToString(digest[:4])
			}
			t.byDigest[digest] = &caller
			t.callers = append(t.callers, &caller)
		}
	}
	return t
}

// ShortForms returns the table of admin and check tokens without names or scopes. Admin tokens
// alone leave checks open.
func ShortForms(admin, check []string) *Table {
	requirement := ForNothing
	if len(check) > 0 {
		requirement = ForEverything
	} else if len(admin) > 0 {
		requirement = ForAdministration
	}
	return NewTable(requirement, Entry{Caller{Role: RoleAdmin}, admin}, Entry{Caller{Role: RoleCheck}, check})
}

// Requirement returns which calls need a token.
func (t *Table) Requirement() Requirement { return t.requirement }

// Anonymous returns the caller without a valid token.
func (t *Table) Anonymous() *Caller { return t.anonymous }

// Callers returns every caller that t can identify, for reading only.
func (t *Table) Callers() []*Caller { return t.callers }

// Permits reports whether any caller may take the action.
func (t *Table) Permits(action Action) bool {
	return slices.ContainsFunc(t.callers, func(c *Caller) bool { return c.May(action) })
}

// Identify returns the holder of a token, or else [Table.Anonymous].
func (t *Table) Identify(text string) *Caller {
	if text == "" || len(t.byDigest) == 0 {
		return t.anonymous
	}
	return t.IdentifyDigest(token.Hash(text))
}

// IdentifyDigest is Identify for a connection that has kept only the hash of its token.
func (t *Table) IdentifyDigest(digest token.Digest) *Caller {
	if c := t.byDigest[digest]; c != nil && digest != emptyDigest {
		return c
	}
	return t.anonymous
}

var emptyDigest = token.Hash("")

// IdentifyRequest returns the caller of an HTTP request, which may have a token in each of two headers.
func (t *Table) IdentifyRequest(h http.Header) *Caller {
	first := t.Identify(bearer(h))
	second := t.Identify(HeaderToken(h))
	if first == t.anonymous || (second != t.anonymous && second.Role > first.Role) {
		return second
	}
	return first
}

// HasToken reports whether a request has a token, valid or not.
func HasToken(h http.Header) bool { return bearer(h) != "" || HeaderToken(h) != "" }

func bearer(h http.Header) string { return token.Bearer(h.Get("Authorization")) }

// HeaderToken returns the token in [Header]. A gateway adds its own after any that its client has sent.
func HeaderToken(h http.Header) string { return httpsyntax.LastHeaderValue(h, Header) }
