package resp

import (
	"math"

	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/node/decide"
)

// increment handles INCR and INCRBY, or with sign -1 DECR and DECRBY.
func increment(sign int64) func(*batch, []string) failure {
	return func(b *batch, args []string) failure {
		by, ok := int64(1), true
		if len(args) == 3 {
			by, ok = parseInt(args[2])
		}
		switch {
		case !ok:
			return errInteger
		case sign < 0 && by == math.MinInt64:
			return "ERR decrement would overflow"
		}
		return b.single(args[1], counter.Op{Kind: counter.Add, Value: sign * by}, replySum)
	}
}

func replySum(b *batch, p *pending, ops []decide.Command) failure {
	if !ops[0].Result.Applied {
		b.report(p, &ops[0], decide.Failed)
		return "ERR increment or decrement would overflow"
	}
	b.report(p, &ops[0], decide.Allowed)
	b.out.integer(ops[0].Result.Value)
	return ""
}

func get(b *batch, args []string) failure { return b.single(args[1], counter.Op{}, replyBefore) }

func getdel(b *batch, args []string) failure {
	return b.single(args[1], counter.Op{Kind: counter.Delete}, replyBefore)
}

// replyBefore writes the value that each operation found.
func replyBefore(b *batch, _ *pending, ops []decide.Command) failure {
	for i := range ops {
		if r := &ops[i].Result; r.Existed {
			b.out.decimal(r.Before)
		} else {
			b.out.null()
		}
	}
	return ""
}

// each ends a handler with one operation for each key.
func (b *batch) each(keys []string, kind counter.Kind, reply replyFunc) failure {
	for _, key := range keys {
		b.add(key, counter.Op{Kind: kind})
	}
	b.later("", reply)
	return ""
}

func mget(b *batch, args []string) failure {
	return b.each(args[1:], counter.Get, func(b *batch, p *pending, ops []decide.Command) failure {
		b.out.array(len(ops))
		return replyBefore(b, p, ops)
	})
}

func exists(b *batch, args []string) failure { return b.each(args[1:], counter.Get, replyFound) }
func del(b *batch, args []string) failure    { return b.each(args[1:], counter.Delete, replyFound) }

func replyFound(b *batch, _ *pending, ops []decide.Command) failure {
	var found int64
	for i := range ops {
		if ops[i].Result.Existed {
			found++
		}
	}
	b.out.integer(found)
	return ""
}

func typeOf(b *batch, args []string) failure {
	return b.single(args[1], counter.Op{}, func(b *batch, _ *pending, ops []decide.Command) failure {
		if ops[0].Result.Existed {
			b.out.raw("+string\r\n")
		} else {
			b.out.raw("+none\r\n")
		}
		return ""
	})
}

func set(b *batch, args []string) failure {
	var (
		condition counter.Flags
		expiry    expiryOption
		reply     replyFunc = replyStored
	)
	for rest := args[3:]; len(rest) > 0; rest = rest[1:] {
		switch option := rest[0]; {
		case is(option, "nx") && condition != counter.IfExists:
			condition = counter.IfMissing
		case is(option, "xx") && condition != counter.IfMissing:
			condition = counter.IfExists
		case is(option, "get"):
			reply = replyBefore
		case is(option, "ifeq"), is(option, "ifne"), is(option, "ifdeq"), is(option, "ifdne"):
			return errUnsupported("SET with a comparison", "to check and count in one step, "+useDecisions)
		default:
			var ok bool
			if rest, ok = expiry.read(rest, "keepttl"); !ok {
				return errSyntax
			}
		}
	}
	when, f := expiry.resolve(b.command, forever, counter.Expiry{When: counter.Keep})
	if f != "" {
		return f
	}
	return b.store(args[1], args[2], counter.Op{Flags: condition, Expiry: when}, reply)
}

func setnx(b *batch, args []string) failure {
	return b.store(args[1], args[2], counter.Op{Flags: counter.IfMissing}, replyApplied)
}

func getset(b *batch, args []string) failure {
	return b.store(args[1], args[2], counter.Op{Expiry: forever}, replyBefore)
}

func setex(unit timeUnit) func(*batch, []string) failure {
	return func(b *batch, args []string) failure {
		when, f := unit.positive(b.command, args[2])
		if f != "" {
			return f
		}
		return b.store(args[1], args[3], counter.Op{Expiry: when}, replyStored)
	}
}

// store ends a handler with a Set that has the flags and the expiry of op.
func (b *batch) store(key, value string, op counter.Op, reply replyFunc) failure {
	n, ok := parseInt(value)
	if !ok {
		return errNotInteger
	}
	op.Kind, op.Value = counter.Set, n
	return b.single(key, op, reply)
}

func replyStored(b *batch, _ *pending, ops []decide.Command) failure {
	if ops[0].Result.Applied {
		b.out.ok()
	} else {
		b.out.null()
	}
	return ""
}

func replyApplied(b *batch, _ *pending, ops []decide.Command) failure {
	b.out.flag(ops[0].Result.Applied)
	return ""
}
