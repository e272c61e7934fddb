package datatype

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

func sadd(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	var s sequence
	if fail := s.open(v, keyspace.Set); fail != "" {
		return fail
	}
	members := args[2:]
	edits := slices.Grow(make([]edit, 0, few), len(members))
	for i, m := range s.findAll(make([]match, 0, few), members, 1) {
		if m.first == i && m.at < 0 {
			edits = append(edits, insert(s.Len(), members[i]))
		}
	}
	if fail := s.store(v, edits...); fail != "" {
		return fail
	}
	out.Integer(int64(len(edits)))
	return ""
}

func smembers(v *keyspace.Value, _ []string, out *protocol.Writer) protocol.Failure {
	var s sequence
	fail := s.open(v, keyspace.Set)
	if fail := cmp.Or(fail, s.check(s.all())); fail != "" {
		return fail
	}
	if out.RESP3 {
		out.Raw("~" + strconv.Itoa(s.Len()) + "\r\n")
	} else {
		out.Array(s.Len())
	}
	for i := range s.Len() {
		out.Bulk(s.Text(i))
	}
	return ""
}
