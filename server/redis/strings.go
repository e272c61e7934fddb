package redis

import (
	"math"
	"strings"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/datatype"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// increment handles INCR and INCRBY, or with sign -1 DECR and DECRBY.
func increment(sign int64) handler {
	return func(c *call, args []string) protocol.Failure {
		by := int64(1)
		ok := true
		if len(args) == 3 {
			by, ok = protocol.ParseInt(args[2])
		}
		switch {
		case !ok:
			return protocol.ErrInteger
		case sign < 0 && by == math.MinInt64:
			return "ERR decrement would overflow"
		}
		return c.apply(keyspace.CounterOp{Kind: keyspace.OpAdd, Value: sign * by}, replySum)
	}
}

func replySum(c *call) protocol.Failure {
	if !c.Result.Applied {
		return "ERR increment or decrement would overflow"
	}
	c.out.Integer(c.Result.Value)
	return ""
}

func get(c *call, _ []string) protocol.Failure {
	return c.apply(keyspace.CounterOp{}, replyBefore)
}

func getdel(c *call, _ []string) protocol.Failure {
	return c.apply(keyspace.CounterOp{Kind: keyspace.OpDelete}, replyBefore)
}

// replyBefore writes the string that the operation found.
func replyBefore(c *call) protocol.Failure {
	switch {
	case !c.Result.Existed || isCollection(&c.before):
		c.out.Null()
	case c.before.Kind == keyspace.String:
		c.out.Bulk(c.before.Data)
	default:
		c.out.Decimal(c.Result.Before)
	}
	return ""
}

func set(c *call, args []string) protocol.Failure {
	var (
		condition           keyspace.OpFlags
		expiry              expiryOption
		withGet             bool
		comparison, operand string
	)
	for rest := args[3:]; len(rest) > 0; rest = rest[1:] {
		switch option := rest[0]; {
		case protocol.Is(option, "nx") && condition != keyspace.IfExists:
			condition = keyspace.IfMissing
		case protocol.Is(option, "xx") && condition != keyspace.IfMissing:
			condition = keyspace.IfExists
		case protocol.Is(option, "get"):
			withGet = true
		case compares(option) && len(rest) > 1 && condition == 0 && (comparison == "" || strings.EqualFold(comparison, option)):
			comparison = option
			operand = rest[1]
			rest = rest[1:]
		case comparesDigests(option):
			return errDigests
		default:
			var ok bool
			rest, ok = expiry.read(rest, "keepttl")
			if !ok {
				return protocol.ErrSyntax
			}
		}
	}
	when, f := expiry.resolve(c.command, forever, keyspace.Expiry{When: keyspace.KeepExpiry})
	if f != "" {
		return f
	}
	reply := replyStored
	if withGet {
		reply = replyBefore
	}
	switch {
	case c.value == nil && comparison != "":
		return needsValue
	case c.value != nil && isCollection(c.value) && (withGet || comparison != ""):
		return protocol.ErrWrongType
	case comparison != "" && !matches(c.value, comparison, operand):
		condition = keyspace.IfMissing | keyspace.IfExists // never
	}
	return c.store(args[2], keyspace.CounterOp{Flags: condition, Expiry: when}, reply)
}

var errDigests = errUnsupported("IFDEQ or IFDNE", "use IFEQ or IFNE")

func compares(option string) bool { return protocol.Is(option, "ifeq") || protocol.Is(option, "ifne") }

func comparesDigests(option string) bool {
	return protocol.Is(option, "ifdeq") || protocol.Is(option, "ifdne")
}

// matches reports whether the comparison IFEQ or IFNE holds.
func matches(v *keyspace.Value, comparison, operand string) bool {
	equal := v.Kind != keyspace.Missing && datatype.Text(v) == operand
	return equal == protocol.Is(comparison, "ifeq")
}

func setnx(c *call, args []string) protocol.Failure {
	return c.store(args[2], keyspace.CounterOp{Flags: keyspace.IfMissing}, replyApplied)
}

func getset(c *call, args []string) protocol.Failure {
	return c.store(args[2], keyspace.CounterOp{Expiry: forever}, replyBefore)
}

func setex(unit timeUnit) handler {
	return func(c *call, args []string) protocol.Failure {
		when, f := unit.positive(c.command, args[2])
		if f != "" {
			return f
		}
		return c.store(args[3], keyspace.CounterOp{Expiry: when}, replyStored)
	}
}

// store ends a handler with a Set that has the flags and the expiry of op.
func (c *call) store(text string, op keyspace.CounterOp, reply replyFunc) protocol.Failure {
	op.Kind = keyspace.OpSet
	if n, ok := protocol.ParseInt(text); ok {
		op.Value = n
		return c.apply(op, reply)
	}
	if c.value == nil {
		return needsValue
	}
	var next keyspace.Value
	if f := datatype.SetText(&next, text); f != "" {
		return f
	}
	f := c.apply(op, reply)
	if f == "" && c.Result.Applied && c.value.Kind != keyspace.Missing {
		c.value.Kind = next.Kind
		c.value.Data = next.Data
	}
	return f
}

func replyStored(c *call) protocol.Failure {
	if c.Result.Applied {
		c.out.OK()
	} else {
		c.out.Null()
	}
	return ""
}

func replyApplied(c *call) protocol.Failure {
	c.out.Flag(c.Result.Applied)
	return ""
}
