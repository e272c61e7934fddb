package datatype

import (
	"slices"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// sequence is the elements of a collection, as they were when a command began.
type sequence struct{ keyspace.Elements }

// open gives a zero sequence the elements of v. A missing key has none.
func (s *sequence) open(v *keyspace.Value, kind keyspace.Kind) protocol.Failure {
	switch {
	case v.Kind != keyspace.Missing && v.Kind != kind:
		return protocol.ErrWrongType
	case !s.Open(v, kind):
		return errDamaged
	}
	return ""
}

// width returns the number of elements for each field, item or member.
func (s *sequence) width() int { return s.Kind().Width() }

// score returns the score of element i of a sorted set.
func (s *sequence) score(i int) float64 { return s.Score(i).Float() }

// check fails if the elements of r cannot fit in a reply. It also fails if they overlap, which could
// make a reply far larger than the value.
func (s *sequence) check(r span) protocol.Failure {
	if r.len() <= 1 {
		return ""
	}
	switch size, ok := s.SizeOf(r.from, r.to); {
	case !ok:
		return errDamaged
	case size > keyspace.MaxReplyBytes:
		return ErrRangeTooLarge
	}
	return ""
}

// few is how many names a command can handle on the stack.
const few = 8

// match is a field or member that a command names.
type match struct {
	at int // its index in the sequence, or -1
	// first is the index of the first match with the same name. In that match, last is the index of the last.
	first, last int
}

// findAll appends to an empty slice the matches of args[0], args[step], args[2*step] and so on.
func (s *sequence) findAll(matches []match, args []string, step int) []match {
	n := (len(args) + step - 1) / step
	matches = slices.Grow(matches, n)[:n]
	if n <= few {
		for i := range matches {
			first := 0
			for args[first*step] != args[i*step] {
				first++
			}
			matches[i] = match{at: s.Find(args[i*step]), first: first}
			matches[first].last = i
		}
		return matches
	}
	firsts := make(map[string]int, n)
	for i := n - 1; i >= 0; i-- {
		firsts[args[i*step]] = i
		matches[i].at = -1
	}
	if s.IsLarge() {
		for name, first := range firsts {
			matches[first].at = s.Find(name)
		}
	} else {
		for at := 0; at < s.Len(); at += s.width() {
			if first, ok := firsts[s.Text(at)]; ok {
				matches[first].at = at
			}
		}
	}
	for i := range matches {
		first := firsts[args[i*step]]
		matches[i] = match{at: matches[first].at, first: first}
		matches[first].last = i
	}
	return matches
}
