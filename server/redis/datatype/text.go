package datatype

import (
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// Text returns the bytes of an Integer or a String, and "" for a missing key.
func Text(v *keyspace.Value) string {
	if v.Kind == keyspace.Integer {
		return strconv.FormatInt(v.Int, 10)
	}
	return v.Data
}

// SetText makes v an Integer or a String, with a copy of s. It keeps the expiry.
func SetText(v *keyspace.Value, s string) protocol.Failure {
	switch n, ok := protocol.ParseInt(s); {
	case ok:
		v.Kind = keyspace.Integer
		v.Int = n
		v.Data = ""
	case len(s) > keyspace.MaxValueBytes:
		return errTooLarge
	case v.Kind != keyspace.String || v.Data != s:
		v.Kind = keyspace.String
		v.Int = 0
		v.Data = strings.Clone(s)
	}
	return ""
}

// openText is like Text, but fails for a collection.
func openText(v *keyspace.Value) (string, protocol.Failure) {
	if v.Kind != keyspace.Missing && v.Kind != keyspace.Integer && v.Kind != keyspace.String {
		return "", protocol.ErrWrongType
	}
	return Text(v), ""
}

func strlen(v *keyspace.Value, _ []string, out *protocol.Writer) protocol.Failure {
	text, fail := openText(v)
	if fail != "" {
		return fail
	}
	out.Integer(int64(len(text)))
	return ""
}

func appendText(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	text, fail := openText(v)
	if fail != "" {
		return fail
	}
	text += args[2]
	if fail := SetText(v, text); fail != "" {
		return fail
	}
	out.Integer(int64(len(text)))
	return ""
}

func getrange(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	start, ok1 := protocol.ParseInt(args[2])
	end, ok2 := protocol.ParseInt(args[3])
	if !ok1 || !ok2 {
		return protocol.ErrInteger
	}
	text, fail := openText(v)
	if fail != "" {
		return fail
	}
	// Unlike in LRANGE, an end before the first byte means the first byte.
	first := max(absolute(start, len(text)), 0)
	last := min(max(absolute(end, len(text)), 0), int64(len(text)-1))
	if first > last || (end < start && start < 0) {
		out.Bulk("")
	} else {
		out.Bulk(text[first : last+1])
	}
	return ""
}

func incrbyfloat(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
	text, fail := openText(v)
	if fail != "" {
		return fail
	}
	if v.Kind == keyspace.Missing {
		text = "0"
	}
	old, ok1 := ParseLongDouble(text)
	by, ok2 := ParseLongDouble(args[2])
	if !ok1 || !ok2 {
		return ErrFloat
	}
	sum, fail := AddLongDoubles(old, by)
	if fail != "" {
		return fail
	}
	text = FormatLongDouble(sum)
	if fail := SetText(v, text); fail != "" {
		return fail
	}
	out.Bulk(text)
	return ""
}
