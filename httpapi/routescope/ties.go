package routescope

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/policy/routelimit"
)

// ties numbers the limits that have the same identity. The scope's lock guards it.
//
// Mounts that one line of the program creates before any of them is used are different limits. If
// that line runs again afterwards, it is rebuilding its router, and the new mounts replace the old.
type ties struct {
	build       int  // how many times the program has begun to create mounts again
	buildServed bool // a mount of that build has had a request
	created     int  // how many orders there have been
	lines       map[lineKey]*line
	sequences   map[sequence]int // how many numbers each has given out
	claims      map[routelimit.Identity][]*claim
}

// sequence is the mounts that are numbered together if their routes are unknown.
type sequence struct {
	identity       routelimit.Identity // without a method and a pattern
	wrapsInRequest bool
}

// lineKey identifies a line. The positions in the source never leave the process.
type lineKey struct {
	sequence
	createdAt, wrappedAt string
}

// line is a place in the program that creates mounts.
type line struct {
	sequence sequence
	first    int   // the serial of its first order
	build    int   // the last in which it created a mount
	rounds   int   // how many it created in that build
	numbers  []int // in its sequence, for each round
}

// order is when and where the program created a mount.
type order struct {
	line    *line
	build   int
	serial  int
	number  int  // in the line's sequence
	rebuilt bool // a mount of an earlier build had that number
}

// claim is a mount that a request has reached with some identity.
type claim struct {
	order  *order
	depth  int
	number int
	name   *Name
}

// newOrder records that a line has created a mount.
func (s *Scope) newOrder(key lineKey) *order {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.ties
	if t.buildServed {
		t.build++
		t.buildServed = false
	}
	t.created++

	at := t.lines[key]
	if at == nil {
		at = &line{sequence: key.sequence, first: t.created}
		t.lines[key] = at
	}
	if at.build != t.build {
		at.build = t.build
		at.rounds = 0
	}
	rebuilt := at.rounds < len(at.numbers)
	if !rebuilt {
		t.sequences[key.sequence]++
		at.numbers = append(at.numbers, t.sequences[key.sequence])
	}
	number := at.numbers[at.rounds]
	at.rounds++
	return &order{line: at, build: t.build, serial: t.created, number: number, rebuilt: rebuilt}
}

// noteServed records that the mount with order o has had a request.
func (t *ties) noteServed(o *order) {
	if o.build == t.build {
		t.buildServed = true
	}
}

// numberByOrder returns the number of a mount whose route is unknown, and whether it has rivals.
func (s *Scope) numberByOrder(o *order) (number int, tied bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ties.noteServed(o)
	return o.number, o.rebuilt || s.ties.sequences[o.line.sequence] > 1
}

// nameAmongTies names a mount whose route is known.
//
// A router tells a mount its pattern only with a request. So if two routers have the same pattern,
// and the later one gets the first request, it seems to be alone. When the earlier one gets a
// request too, it takes the plain name, and the other's name becomes stale. All instances thus end
// with the program's order, whatever the order of their requests.
func (s *Scope) nameAmongTies(m *Mount, id routelimit.Identity, depth int) *Name {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ties.noteServed(m.order)
	claims, own := addClaim(s.ties.claims[id], m.order, depth)
	s.ties.claims[id] = claims

	number := 0
	for _, c := range claims {
		// A limit that is created during the request makes no claim, but counts in the depth.
		number = max(number+1, c.depth+1)
		if c.number == number {
			continue
		}
		if c.name != nil {
			c.name.stale.Store(true)
		}
		c.number = number
		c.name = m.numbered(id, number, number > 1 || len(claims) > 1)
	}
	return own.name
}

// addClaim returns the claims in their order, and the one among them that stands for o.
func addClaim(claims []*claim, o *order, depth int) ([]*claim, *claim) {
	for _, c := range claims {
		replacesOwn := c.order.line == o.line && c.order.build > o.build
		if c.depth == depth && (c.order == o || replacesOwn) {
			return claims, c
		}
	}
	claims = slices.DeleteFunc(claims, func(c *claim) bool {
		return c.depth == depth && c.order.line == o.line && c.order.build < o.build
	})
	own := &claim{order: o, depth: depth}
	claims = append(claims, own)
	slices.SortFunc(claims, func(a, b *claim) int {
		return cmp.Or(
			cmp.Compare(a.depth, b.depth),
			cmp.Compare(a.order.line.first, b.order.line.first),
			cmp.Compare(a.order.serial, b.order.serial),
		)
	})
	return claims, own
}
