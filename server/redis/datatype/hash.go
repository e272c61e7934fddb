package datatype

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

func hget(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	var s sequence
	if fail := s.open(v, keyspace.Hash); fail != "" {
		return fail
	}
	s.writeValue(out, s.Find(args[2]))
	return ""
}

func hmget(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	var s sequence
	if fail := s.open(v, keyspace.Hash); fail != "" {
		return fail
	}
	start := len(out.Buf)
	out.Array(len(args) - 2)
	for _, m := range s.findAll(make([]match, 0, few), args[2:], 1) {
		// The size of the hash is no bound, since a field can be named many times.
		s.writeValue(out, m.at)
		if len(out.Buf)-start > keyspace.MaxReplyBytes {
			out.Buf = out.Buf[:start]
			return errReplyTooLarge
		}
	}
	return ""
}

// writeValue writes the value of the field at an index, or null for -1.
func (s *sequence) writeValue(out *protocol.Writer, at int) {
	if at < 0 {
		out.Null()
	} else {
		out.Bulk(s.Text(at + 1))
	}
}

func hgetall(v *keyspace.Value, _ []string, out *protocol.Writer) protocol.Failure {
	var s sequence
	fail := s.open(v, keyspace.Hash)
	if fail := cmp.Or(fail, s.check(s.all())); fail != "" {
		return fail
	}
	out.Pairs(s.Len() / 2)
	for i := range s.Len() {
		out.Bulk(s.Text(i))
	}
	return ""
}

// hashColumn returns HKEYS for column 0, and HVALS for column 1.
func hashColumn(column int) handler {
	return func(v *keyspace.Value, _ []string, out *protocol.Writer) protocol.Failure {
		var s sequence
		if fail := s.open(v, keyspace.Hash); fail != "" {
			return fail
		}
		start := len(out.Buf)
		out.Array(s.Len() / 2)
		for i := column; i < s.Len(); i += 2 {
			out.Bulk(s.Text(i))
			if len(out.Buf)-start > keyspace.MaxReplyBytes {
				out.Buf = out.Buf[:start]
				return ErrRangeTooLarge
			}
		}
		return ""
	}
}

func hset(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	added, fail := setFields(v, args)
	if fail != "" {
		return fail
	}
	out.Integer(added)
	return ""
}

func hmset(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	if _, fail := setFields(v, args); fail != "" {
		return fail
	}
	out.OK()
	return ""
}

func setFields(v *keyspace.Value, args []string) (added int64, fail protocol.Failure) {
	pairs := args[2:]
	if len(pairs)%2 != 0 {
		return 0, errArity(args)
	}
	var s sequence
	if fail := s.open(v, keyspace.Hash); fail != "" {
		return 0, fail
	}
	edits := slices.Grow(make([]edit, 0, 2*few), len(pairs))
	for i, m := range s.findAll(make([]match, 0, few), pairs, 2) {
		if m.first != i {
			continue
		}
		if value := pairs[2*m.last+1]; m.at >= 0 {
			edits = append(edits, replace(m.at+1, value))
		} else {
			edits = append(edits, insert(s.Len(), pairs[2*i]), insert(s.Len(), value))
			added++
		}
	}
	return added, s.store(v, edits...)
}

// setField stores the value of the field at an index, or adds the field for -1.
func (s *sequence) setField(v *keyspace.Value, at int, field, value string) protocol.Failure {
	if at < 0 {
		return s.store(v, insert(s.Len(), field), insert(s.Len(), value))
	}
	return s.store(v, replace(at+1, value))
}

func hsetnx(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	var s sequence
	if fail := s.open(v, keyspace.Hash); fail != "" {
		return fail
	}
	at := s.Find(args[2])
	if at < 0 {
		if fail := s.setField(v, at, args[2], args[3]); fail != "" {
			return fail
		}
	}
	out.Flag(at < 0)
	return ""
}

// findNumber returns the index and the value of a field, or -1 and "0".
func (s *sequence) findNumber(field string) (at int, value string) {
	at = s.Find(field)
	if at < 0 {
		return at, "0"
	}
	return at, s.Text(at + 1)
}

func hincrby(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	by, ok := protocol.ParseInt(args[3])
	if !ok {
		return protocol.ErrInteger
	}
	var s sequence
	if fail := s.open(v, keyspace.Hash); fail != "" {
		return fail
	}
	at, value := s.findNumber(args[2])
	old, ok := protocol.ParseInt(value)
	if !ok {
		return "ERR hash value is not an integer"
	}
	sum := old + by
	if (sum < old) != (by < 0) {
		return "ERR increment or decrement would overflow"
	}
	if fail := s.setField(v, at, args[2], strconv.FormatInt(sum, 10)); fail != "" {
		return fail
	}
	out.Integer(sum)
	return ""
}

func hincrbyfloat(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	by, ok := ParseLongDouble(args[3])
	if !ok {
		return ErrFloat
	}
	if by.IsInf() {
		return "ERR value is NaN or Infinity"
	}
	var s sequence
	if fail := s.open(v, keyspace.Hash); fail != "" {
		return fail
	}
	at, value := s.findNumber(args[2])
	old, ok := ParseLongDouble(value)
	if !ok {
		return "ERR hash value is not a float"
	}
	sum, fail := AddLongDoubles(old, by)
	if fail != "" {
		return fail
	}
	value = FormatLongDouble(sum)
	if fail := s.setField(v, at, args[2], value); fail != "" {
		return fail
	}
	out.Bulk(value)
	return ""
}
