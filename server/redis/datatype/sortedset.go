package datatype

import (
	"cmp"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

func zscore(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	var s sequence
	if fail := s.open(v, keyspace.SortedSet); fail != "" {
		return fail
	}
	if at := s.Find(args[2]); at < 0 {
		out.Null()
	} else {
		out.Double(s.score(at))
	}
	return ""
}

// zrank returns ZRANK or ZREVRANK.
func zrank(d direction) handler {
	return func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
		if len(args) > 4 {
			return errArity(args)
		}
		withScore := len(args) == 4
		if withScore && !protocol.Is(args[3], "withscore") {
			return protocol.ErrSyntax
		}
		var s sequence
		if fail := s.open(v, keyspace.SortedSet); fail != "" {
			return fail
		}
		at := s.Find(args[2])
		switch rank := int64(s.all().index(d, at)); {
		case withScore && at < 0:
			out.NullArray()
		case withScore:
			out.Array(2)
			out.Integer(rank)
			out.Double(s.score(at))
		case at < 0:
			out.Null()
		default:
			out.Integer(rank)
		}
		return ""
	}
}

func zcount(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	_, r, fail := openRange(v, keyspace.SortedSet, byScore, forward, args)
	if fail != "" {
		return fail
	}
	out.Integer(int64(r.len()))
	return ""
}

// zremrange returns ZREMRANGEBYRANK or ZREMRANGEBYSCORE.
func zremrange(by bounds) handler {
	return func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
		s, r, fail := openRange(v, keyspace.SortedSet, by, forward, args)
		if fail != "" {
			return fail
		}
		if fail := s.store(v, remove(r)); fail != "" {
			return fail
		}
		out.Integer(int64(r.len()))
		return ""
	}
}

// zpop returns ZPOPMIN or ZPOPMAX.
func zpop(d direction) handler {
	return func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
		if len(args) > 3 {
			return protocol.ErrSyntax
		}
		s, r, fail := take(v, keyspace.SortedSet, d, args)
		if fail != "" {
			return fail
		}
		s.writeScored(out, r, d, out.RESP3 && len(args) == 3)
		return ""
	}
}

// rangeOptions are the options of ZRANGE. Its older forms have their bounds and direction preset.
type rangeOptions struct {
	general       bool // BYSCORE, BYLEX and REV are allowed
	by            bounds
	direction     direction
	withScores    bool
	offset, count int64
}

func (o *rangeOptions) parse(args []string) protocol.Failure {
	o.count = -1
	for ; len(args) > 0; args = args[1:] {
		switch arg := args[0]; {
		case protocol.Is(arg, "withscores"):
			o.withScores = true
		case protocol.Is(arg, "limit") && len(args) > 2:
			offset, ok1 := protocol.ParseInt(args[1])
			count, ok2 := protocol.ParseInt(args[2])
			if !ok1 || !ok2 {
				return protocol.ErrInteger
			}
			o.offset = offset
			o.count = count
			args = args[2:]
		case protocol.Is(arg, "rev") && o.general && o.direction == forward:
			o.direction = backward
		case protocol.Is(arg, "byscore") && o.general && o.by == byRank:
			o.by = byScore
		case protocol.Is(arg, "bylex") && o.general && o.by == byRank:
			o.by = byLex
		default:
			return protocol.ErrSyntax
		}
	}
	switch {
	case o.by == byRank && o.count != -1:
		return "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	case o.by == byLex && o.withScores:
		return "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
	}
	return ""
}

// zrange returns ZRANGE or one of its older forms.
func zrange(preset rangeOptions) handler {
	return func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
		o := preset
		if fail := o.parse(args[4:]); fail != "" {
			return fail
		}
		s, r, fail := openRange(v, keyspace.SortedSet, o.by, o.direction, args)
		if o.by != byRank {
			r = r.limit(o.direction, o.offset, o.count)
		}
		if fail := cmp.Or(fail, s.check(r)); fail != "" {
			return fail
		}
		if o.withScores {
			s.writeScored(out, r, o.direction, out.RESP3)
		} else {
			s.writeTexts(out, r, o.direction)
		}
		return ""
	}
}

// writeScored writes the members of r and their scores, as an array of pairs or a flat array.
func (s *sequence) writeScored(out *protocol.Writer, r span, d direction, pairs bool) {
	if pairs {
		out.Array(r.len())
	} else {
		out.Array(2 * r.len())
	}
	for i := range r.len() {
		if pairs {
			out.Array(2)
		}
		out.Bulk(s.Text(r.index(d, i)))
		out.Double(s.score(r.index(d, i)))
	}
}
