package datatype

import (
	"cmp"
	"math"
	"slices"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// push returns LPUSH or RPUSH.
func push(d direction) handler {
	return func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
		var s sequence
		if fail := s.open(v, keyspace.List); fail != "" {
			return fail
		}
		items := args[2:]
		edits := slices.Grow(make([]edit, 0, few), len(items))
		for i := range items {
			if d == forward {
				edits = append(edits, insert(0, items[len(items)-1-i]))
			} else {
				edits = append(edits, insert(s.Len(), items[i]))
			}
		}
		if fail := s.store(v, edits...); fail != "" {
			return fail
		}
		out.Integer(int64(s.Len() + len(items)))
		return ""
	}
}

// ifExists makes a command reply 0 if its key is missing.
func ifExists(run handler) handler {
	return func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
		if v.Kind == keyspace.Missing {
			out.Integer(0)
			return ""
		}
		return run(v, args, out)
	}
}

// pop returns LPOP or RPOP.
func pop(d direction) handler {
	return func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
		if len(args) > 3 {
			return errArity(args)
		}
		s, r, fail := take(v, keyspace.List, d, args)
		if fail != "" {
			return fail
		}
		switch counted := len(args) == 3; {
		case counted && s.Len() == 0:
			out.NullArray()
		case counted:
			s.writeTexts(out, r, d)
		case s.Len() == 0:
			out.Null()
		default:
			out.Bulk(s.Text(r.from))
		}
		return ""
	}
}

// openItem returns the items of v, and the index that arg names, or -1.
func openItem(v *keyspace.Value, arg string) (s sequence, at int, fail protocol.Failure) {
	fail = s.open(v, keyspace.List)
	if s.Len() == 0 {
		return s, -1, fail
	}
	i, ok := protocol.ParseInt(arg)
	if !ok {
		return s, -1, protocol.ErrInteger
	}
	i = absolute(i, s.Len())
	if i < 0 || i >= int64(s.Len()) {
		return s, -1, ""
	}
	return s, int(i), ""
}

func lindex(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	s, at, fail := openItem(v, args[2])
	if fail != "" {
		return fail
	}
	if at < 0 {
		out.Null()
	} else {
		out.Bulk(s.Text(at))
	}
	return ""
}

func lset(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	s, at, fail := openItem(v, args[2])
	switch {
	case fail != "":
		return fail
	case s.Len() == 0:
		return "ERR no such key"
	case at < 0:
		return "ERR index out of range"
	}
	if fail := s.store(v, replace(at, args[3])); fail != "" {
		return fail
	}
	out.OK()
	return ""
}

func lrange(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	s, r, fail := openRange(v, keyspace.List, byRank, forward, args)
	if fail := cmp.Or(fail, s.check(r)); fail != "" {
		return fail
	}
	s.writeTexts(out, r, forward)
	return ""
}

func ltrim(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	s, r, fail := openRange(v, keyspace.List, byRank, forward, args)
	if fail != "" {
		return fail
	}
	if fail := s.store(v, remove(span{0, r.from}), remove(span{r.to, s.Len()})); fail != "" {
		return fail
	}
	out.OK()
	return ""
}

func lrem(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	most, ok := protocol.ParseInt(args[2])
	if !ok {
		return protocol.ErrInteger
	}
	if most == math.MinInt64 {
		return "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
	}
	var s sequence
	if fail := s.open(v, keyspace.List); fail != "" {
		return fail
	}
	d := forward
	if most < 0 {
		d = backward
		most = -most
	}
	// Count first, so that the edits are in order and take one allocation.
	found := 0
	searched := 0
	for ; searched < s.Len() && (most == 0 || int64(found) < most); searched++ {
		if s.Text(s.all().index(d, searched)) == args[3] {
			found++
		}
	}
	edits := slices.Grow(make([]edit, 0, few), found)
	for i := s.all().limit(d, 0, int64(searched)).from; len(edits) < found; i++ {
		if s.Text(i) == args[3] {
			edits = append(edits, remove(span{i, i + 1}))
		}
	}
	if fail := s.store(v, edits...); fail != "" {
		return fail
	}
	out.Integer(int64(found))
	return ""
}
