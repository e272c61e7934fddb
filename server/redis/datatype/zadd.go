package datatype

import (
	"math"
	"slices"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// addOptions are the options of ZADD.
type addOptions struct{ nx, xx, gt, lt, ch, incr bool }

// set reports whether arg is an option, and sets it.
func (o *addOptions) set(arg string) bool {
	switch {
	case protocol.Is(arg, "nx"):
		o.nx = true
	case protocol.Is(arg, "xx"):
		o.xx = true
	case protocol.Is(arg, "gt"):
		o.gt = true
	case protocol.Is(arg, "lt"):
		o.lt = true
	case protocol.Is(arg, "ch"):
		o.ch = true
	case protocol.Is(arg, "incr"):
		o.incr = true
	default:
		return false
	}
	return true
}

// parse reads the options, and returns the scores and members that follow them.
func (o *addOptions) parse(args []string) (pairs []string, fail protocol.Failure) {
	for len(args) > 0 && o.set(args[0]) {
		args = args[1:]
	}
	switch {
	case len(args) == 0 || len(args)%2 != 0:
		fail = protocol.ErrSyntax
	case o.nx && o.xx:
		fail = "ERR XX and NX options at the same time are not compatible"
	case (o.nx && (o.gt || o.lt)) || (o.gt && o.lt):
		fail = "ERR GT, LT, and/or NX options at the same time are not compatible"
	case o.incr && len(args) > 2:
		fail = "ERR INCR option supports a single increment-element pair"
	}
	return args, fail
}

// addition is a pair of ZADD. The first pair that names a member collects the member's outcome.
type addition struct {
	score    float64
	accepted bool // score is to be stored
}

// zadd returns ZADD or ZINCRBY.
func zadd(preset addOptions) handler {
	return func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
		o := preset
		pairs, fail := o.parse(args[2:])
		if fail != "" {
			return fail
		}
		additions := slices.Grow(make([]addition, 0, few), len(pairs)/2)
		for i := 0; i < len(pairs); i += 2 {
			score, ok := parseScore(pairs[i])
			if !ok {
				return ErrFloat
			}
			additions = append(additions, addition{score: score})
		}
		var s sequence
		if fail := s.open(v, keyspace.SortedSet); fail != "" {
			return fail
		}
		matches := s.findAll(make([]match, 0, few), pairs[1:], 2)
		count := o.accept(&s, matches, additions)
		if math.IsNaN(additions[0].score) {
			return "ERR resulting score is not a number (NaN)"
		}
		edits := slices.Grow(make([]edit, 0, 2*few), len(pairs))
		for i, a := range additions {
			if a.accepted {
				edits = s.appendMove(edits, matches[i].at, a.score, pairs[2*i+1])
			}
		}
		if fail := s.store(v, edits...); fail != "" {
			return fail
		}
		switch {
		case !o.incr:
			out.Integer(count)
		case additions[0].accepted:
			out.Double(additions[0].score)
		default:
			out.Null()
		}
		return ""
	}
}

// accept applies the options to each addition in turn, and returns the count for the reply.
func (o *addOptions) accept(s *sequence, matches []match, additions []addition) (count int64) {
	for i, m := range matches {
		score := additions[i].score
		old := additions[m.first].score
		exists := additions[m.first].accepted
		if !exists && m.at >= 0 {
			old = s.score(m.at)
			exists = true
		}
		if exists && o.incr {
			score += old
		}
		if (!exists && o.xx) || (exists && (o.nx || (o.gt && score <= old) || (o.lt && score >= old))) {
			continue
		}
		if !exists || (o.ch && score != old) {
			count++
		}
		additions[m.first] = addition{score, true}
	}
	return count
}

// appendMove appends the edits that give a score to the member at an index, or add it for -1.
func (s *sequence) appendMove(edits []edit, at int, score float64, member string) []edit {
	if at >= 0 {
		if s.score(at) == score {
			return edits
		}
		edits = append(edits, remove(span{at, at + 1}))
	}
	encoded := keyspace.ScoreOf(score)
	rank := s.Rank(encoded, member)
	return append(edits, edit{From: rank, To: rank, Inserts: true, Scored: true, Score: encoded, Text: member})
}
