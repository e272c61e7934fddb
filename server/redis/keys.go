package redis

import (
	"bytes"
	"slices"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// joinFunc replaces the replies for the n keys of a command, which begin at w.Buf[from], with
// the reply of the command.
type joinFunc func(w *protocol.Writer, from, n int)

func joinArray(w *protocol.Writer, from, n int) {
	var header [maxHeader]byte
	end := len(w.Buf)
	w.Array(n)
	size := copy(header[:], w.Buf[end:])
	w.Buf = slices.Insert(w.Buf[:end], from, header[:size]...)
}

// joinCount adds up replies that are 0 or 1.
func joinCount(w *protocol.Writer, from, _ int) {
	ones := bytes.Count(w.Buf[from:], []byte("1"))
	w.Buf = w.Buf[:from]
	w.Integer(int64(ones))
}

func joinOK(w *protocol.Writer, from, _ int) {
	w.Buf = w.Buf[:from]
	w.OK()
}

func exists(c *call, _ []string) protocol.Failure {
	return c.apply(keyspace.CounterOp{}, replyExisted)
}

func del(c *call, _ []string) protocol.Failure {
	return c.apply(keyspace.CounterOp{Kind: keyspace.OpDelete}, replyExisted)
}

func replyExisted(c *call) protocol.Failure {
	c.out.Flag(c.Result.Existed)
	return ""
}

// delex handles DELEX key [IFEQ text|IFNE text].
func delex(c *call, args []string) protocol.Failure {
	switch {
	case len(args) == 2:
		return del(c, args)
	case len(args) != 4:
		return protocol.ErrArity(c.command.name)
	case c.value == nil:
		return needsValue
	case c.value.Kind == keyspace.Missing:
	case isCollection(c.value):
		return "ERR Key should be of string type if conditions are specified"
	case comparesDigests(args[2]):
		return errDigests
	case !compares(args[2]):
		return "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"
	case matches(c.value, args[2], args[3]):
		return del(c, args)
	}
	c.out.Flag(false)
	return ""
}

var collectionNames = map[keyspace.Kind]string{keyspace.Hash: "hash", keyspace.List: "list", keyspace.Set: "set", keyspace.SortedSet: "zset"}

func typeOf(c *call, _ []string) protocol.Failure {
	return c.apply(keyspace.CounterOp{}, func(c *call) protocol.Failure {
		name := "none"
		if isCollection(&c.before) {
			name = collectionNames[c.before.Kind]
		} else if c.Result.Existed {
			name = "string"
		}
		c.out.Raw("+" + name + "\r\n")
		return ""
	})
}

const errNoKey protocol.Failure = "ERR no such key"

func rename(c *call, _ []string) protocol.Failure {
	if c.value.Kind == keyspace.Missing {
		return errNoKey
	}
	moved := *c.value
	*c.value = keyspace.Value{} // first, because source and target can be one key
	*c.target = moved
	c.out.OK()
	return ""
}

func renamenx(c *call, _ []string) protocol.Failure {
	if c.value.Kind == keyspace.Missing {
		return errNoKey
	}
	free := c.target.Kind == keyspace.Missing
	if free {
		moved := *c.value
		*c.value = keyspace.Value{}
		*c.target = moved
	}
	c.out.Flag(free)
	return ""
}
