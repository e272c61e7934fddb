package resp

import (
	"math"

	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/serve/resp/protocol"
)

// increment handles INCR and INCRBY, or with sign -1 DECR and DECRBY.
func increment(sign int64) func(*batch, []string) protocol.Failure {
	return func(b *batch, args []string) protocol.Failure {
		by, ok := int64(1), true
		if len(args) == 3 {
			by, ok = protocol.ParseInt(args[2])
		}
		switch {
		case !ok:
			return protocol.ErrInteger
		case sign < 0 && by == math.MinInt64:
			return "ERR decrement would overflow"
		}
		return b.single(args[1], counter.Op{Kind: counter.Add, Value: sign * by}, replySum)
	}
}

func replySum(b *batch, p *pending, ops []decide.Command) protocol.Failure {
	if !ops[0].Result.Applied {
		b.report(p, &ops[0], decide.Failed)
		return "ERR increment or decrement would overflow"
	}
	b.report(p, &ops[0], decide.Allowed)
	b.out.Integer(ops[0].Result.Value)
	return ""
}

func get(b *batch, args []string) protocol.Failure {
	return b.single(args[1], counter.Op{}, replyBefore)
}

func getdel(b *batch, args []string) protocol.Failure {
	return b.single(args[1], counter.Op{Kind: counter.Delete}, replyBefore)
}

// replyBefore writes the value that each operation found.
func replyBefore(b *batch, _ *pending, ops []decide.Command) protocol.Failure {
	for i := range ops {
		if r := &ops[i].Result; r.Existed {
			b.out.Decimal(r.Before)
		} else {
			b.out.Null()
		}
	}
	return ""
}

// each ends a handler with one operation for each key.
func (b *batch) each(keys []string, kind counter.Kind, reply replyFunc) protocol.Failure {
	for _, key := range keys {
		b.add(key, counter.Op{Kind: kind})
	}
	b.later("", reply)
	return ""
}

func mget(b *batch, args []string) protocol.Failure {
	return b.each(args[1:], counter.Get, func(b *batch, p *pending, ops []decide.Command) protocol.Failure {
		b.out.Array(len(ops))
		return replyBefore(b, p, ops)
	})
}

func exists(b *batch, args []string) protocol.Failure {
	return b.each(args[1:], counter.Get, replyFound)
}
func del(b *batch, args []string) protocol.Failure {
	return b.each(args[1:], counter.Delete, replyFound)
}

func replyFound(b *batch, _ *pending, ops []decide.Command) protocol.Failure {
	var found int64
	for i := range ops {
		if ops[i].Result.Existed {
			found++
		}
	}
	b.out.Integer(found)
	return ""
}

func typeOf(b *batch, args []string) protocol.Failure {
	return b.single(args[1], counter.Op{}, func(b *batch, _ *pending, ops []decide.Command) protocol.Failure {
		if ops[0].Result.Existed {
			b.out.Raw("+string\r\n")
		} else {
			b.out.Raw("+none\r\n")
		}
		return ""
	})
}

func set(b *batch, args []string) protocol.Failure {
	var (
		condition counter.Flags
		expiry    expiryOption
		reply     replyFunc = replyStored
	)
	for rest := args[3:]; len(rest) > 0; rest = rest[1:] {
		switch option := rest[0]; {
		case protocol.Is(option, "nx") && condition != counter.IfExists:
			condition = counter.IfMissing
		case protocol.Is(option, "xx") && condition != counter.IfMissing:
			condition = counter.IfExists
		case protocol.Is(option, "get"):
			reply = replyBefore
		case protocol.Is(option, "ifeq"), protocol.Is(option, "ifne"), protocol.Is(option, "ifdeq"), protocol.Is(option, "ifdne"):
			return errUnsupported("SET with a comparison", "to check and count in one step, "+useDecisions)
		default:
			var ok bool
			if rest, ok = expiry.read(rest, "keepttl"); !ok {
				return protocol.ErrSyntax
			}
		}
	}
	when, f := expiry.resolve(b.command, forever, counter.Expiry{When: counter.Keep})
	if f != "" {
		return f
	}
	return b.store(args[1], args[2], counter.Op{Flags: condition, Expiry: when}, reply)
}

func setnx(b *batch, args []string) protocol.Failure {
	return b.store(args[1], args[2], counter.Op{Flags: counter.IfMissing}, replyApplied)
}

func getset(b *batch, args []string) protocol.Failure {
	return b.store(args[1], args[2], counter.Op{Expiry: forever}, replyBefore)
}

func setex(unit timeUnit) func(*batch, []string) protocol.Failure {
	return func(b *batch, args []string) protocol.Failure {
		when, f := unit.positive(b.command, args[2])
		if f != "" {
			return f
		}
		return b.store(args[1], args[3], counter.Op{Expiry: when}, replyStored)
	}
}

// store ends a handler with a Set that has the flags and the expiry of op.
func (b *batch) store(key, value string, op counter.Op, reply replyFunc) protocol.Failure {
	n, ok := protocol.ParseInt(value)
	if !ok {
		return errNotInteger
	}
	op.Kind, op.Value = counter.Set, n
	return b.single(key, op, reply)
}

func replyStored(b *batch, _ *pending, ops []decide.Command) protocol.Failure {
	if ops[0].Result.Applied {
		b.out.OK()
	} else {
		b.out.Null()
	}
	return ""
}

func replyApplied(b *batch, _ *pending, ops []decide.Command) protocol.Failure {
	b.out.Flag(ops[0].Result.Applied)
	return ""
}
