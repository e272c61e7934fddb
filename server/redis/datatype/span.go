package datatype

import (
	"cmp"
	"sort"
	"strings"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// span is the indexes i with from <= i < to.
type span struct{ from, to int }

// direction is the order in which a command counts elements.
type direction uint8

const (
	forward direction = iota // from the left, or the lowest score
	backward
)

func (s *sequence) all() span { return span{0, s.Len()} }

func (r span) len() int { return r.to - r.from }

// index returns the ith index of r.
func (r span) index(d direction, i int) int {
	if d == backward {
		return r.to - 1 - i
	}
	return r.from + i
}

// limit skips offset indexes, and keeps at most count. As in LIMIT, a negative offset skips
// all, and a negative count keeps all.
func (r span) limit(d direction, offset, count int64) span {
	skip := int(min(uint64(offset), uint64(r.len())))
	keep := int(min(uint64(count), uint64(r.len()-skip)))
	if d == backward {
		return span{r.to - skip - keep, r.to - skip}
	}
	return span{r.from + skip, r.from + skip + keep}
}

// ranks returns the span from start to stop inclusive. Negative ranks count from the other end.
func (s *sequence) ranks(d direction, start, stop string) (span, protocol.Failure) {
	first, ok1 := protocol.ParseInt(start)
	last, ok2 := protocol.ParseInt(stop)
	if !ok1 || !ok2 {
		return span{}, protocol.ErrInteger
	}
	first = max(absolute(first, s.Len()), 0)
	last = min(absolute(last, s.Len()), int64(s.Len()))
	if first > last {
		return span{}, ""
	}
	return s.all().limit(d, first, last-first+1), ""
}

// absolute converts a negative index, which counts from the end of n elements.
func absolute(i int64, n int) int64 {
	if i < 0 {
		return i + int64(n)
	}
	return i
}

// scores returns the span of a sorted set between two bounds such as 1, (1 or -inf.
func (s *sequence) scores(low, high string) (span, protocol.Failure) {
	from, ok1 := s.scoreBound(low, false)
	to, ok2 := s.scoreBound(high, true)
	if !ok1 || !ok2 {
		return span{}, "ERR min or max is not a float"
	}
	return span{from, max(from, to)}, ""
}

func (s *sequence) scoreBound(bound string, upper bool) (int, bool) {
	bound, exclusive := strings.CutPrefix(bound, "(")
	number, ok := parseBound(bound)
	limit := keyspace.ScoreOf(number)
	if exclusive != upper {
		limit++ // members with exactly that score come before the bound
	}
	return s.Rank(limit, ""), ok
}

// members returns the span of a sorted set between two bounds such as [a, (a, - or +.
// As in Redis, it is unspecified unless all scores are equal.
func (s *sequence) members(low, high string) (span, protocol.Failure) {
	from, ok1 := s.memberBound(low, false)
	to, ok2 := s.memberBound(high, true)
	if !ok1 || !ok2 {
		return span{}, "ERR min or max not valid string range item"
	}
	return span{from, max(from, to)}, ""
}

func (s *sequence) memberBound(bound string, upper bool) (int, bool) {
	exclusive := strings.HasPrefix(bound, "(")
	switch {
	case bound == "-":
		return 0, true
	case bound == "+":
		return s.Len(), true
	case !exclusive && !strings.HasPrefix(bound, "["):
		return 0, false
	}
	return sort.Search(s.Len(), func(i int) bool {
		member := s.Text(i)
		return member > bound[1:] || (member == bound[1:] && exclusive == upper)
	}), true
}

// bounds is the meaning of the two arguments that give a range.
type bounds uint8

const (
	byRank bounds = iota
	byScore
	byLex
)

// openRange returns the elements of v, and those from args[2] to args[3].
func openRange(v *keyspace.Value, kind keyspace.Kind, by bounds, d direction, args []string) (s sequence, r span, fail protocol.Failure) {
	badValue := s.open(v, kind)
	low := args[2]
	high := args[3]
	if d == backward {
		low, high = high, low
	}
	switch by {
	case byRank:
		r, fail = s.ranks(d, args[2], args[3])
	case byScore:
		r, fail = s.scores(low, high)
	case byLex:
		r, fail = s.members(low, high)
	}
	return s, r, cmp.Or(fail, badValue)
}

// take removes args[2] elements from one end of v, or else one. It returns the old elements, and
// the span that it removed.
func take(v *keyspace.Value, kind keyspace.Kind, d direction, args []string) (s sequence, r span, fail protocol.Failure) {
	count := int64(1)
	ok := true
	if len(args) > 2 {
		count, ok = protocol.ParseInt(args[2])
	}
	if !ok || count < 0 {
		return s, r, "ERR value is out of range, must be positive"
	}
	fail = s.open(v, kind)
	r = s.all().limit(d, 0, count)
	fail = cmp.Or(fail, s.check(r))
	if fail != "" {
		return s, r, fail
	}
	fail = s.store(v, remove(r))
	return s, r, fail
}

// writeTexts writes the elements of r as an array.
func (s *sequence) writeTexts(out *protocol.Writer, r span, d direction) {
	out.Array(r.len())
	for i := range r.len() {
		out.Bulk(s.Text(r.index(d, i)))
	}
}
