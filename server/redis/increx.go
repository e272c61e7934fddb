package redis

import (
	"math"
	"math/big"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/datatype"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// increx reports the first of several errors in the same order as Redis.
func increx(c *call, args []string) protocol.Failure {
	op := keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 1, Min: math.MinInt64, Max: math.MaxInt64}
	var (
		by, low, high *string
		expiry        expiryOption
		float         floatIncrement
		ok            bool
	)
	for rest := args[2:]; len(rest) > 0; rest = rest[1:] {
		option := rest[0]
		hasValue := len(rest) > 1
		switch {
		case protocol.Is(option, "ubound") && hasValue && high == nil:
			high = &rest[1]
			rest = rest[1:]
		case protocol.Is(option, "lbound") && hasValue && low == nil:
			low = &rest[1]
			rest = rest[1:]
		case protocol.Is(option, "byint") && hasValue && by == nil:
			by = &rest[1]
			rest = rest[1:]
			op.Value, ok = protocol.ParseInt(*by)
			if !ok {
				return "ERR Increment is not an integer or out of range"
			}
		case protocol.Is(option, "byfloat") && hasValue && by == nil:
			by = &rest[1]
			rest = rest[1:]
			float.by, ok = datatype.ParseLongDouble(*by)
			if !ok {
				return "ERR Increment is not a valid float"
			}
			if float.by.IsInf() {
				return "ERR BYFLOAT increment cannot be Infinity"
			}
		case protocol.Is(option, "saturate") && op.Flags&keyspace.Saturate == 0:
			op.Flags |= keyspace.Saturate
		case protocol.Is(option, "enx") && op.Flags&keyspace.IfNoExpiry == 0:
			op.Flags |= keyspace.IfNoExpiry
		case expiry.given:
			return protocol.ErrSyntax
		default:
			rest, ok = expiry.read(rest, "persist")
			if !ok {
				return protocol.ErrSyntax
			}
		}
		if op.Flags&keyspace.IfNoExpiry != 0 && expiry.given && !expiry.timed() {
			return protocol.ErrSyntax
		}
	}
	var f protocol.Failure
	if float.by != nil {
		f = float.setBounds(low, high)
	} else {
		f = setBounds(&op, low, high)
	}
	if f != "" {
		return f
	}
	if op.Flags&keyspace.IfNoExpiry != 0 && !expiry.given {
		return "ERR ENX flag requires an expiration"
	}
	op.Expiry, f = expiry.resolve(c.command, keyspace.Expiry{}, forever)
	switch {
	case f != "":
		return f
	case float.by != nil:
		return float.apply(c, op)
	}
	return c.apply(op, replyIncrex)
}

const errBounds protocol.Failure = "ERR LBOUND can't be greater than UBOUND"

func setBounds(op *keyspace.CounterOp, low, high *string) protocol.Failure {
	var ok bool
	if low != nil {
		op.Min, ok = protocol.ParseInt(*low)
		if !ok {
			return "ERR LBOUND is not an integer or out of range"
		}
	}
	if high != nil {
		op.Max, ok = protocol.ParseInt(*high)
		if !ok {
			return "ERR UBOUND is not an integer or out of range"
		}
	}
	if op.Min > op.Max {
		return errBounds
	}
	if low != nil || high != nil {
		op.Flags |= keyspace.Bounded
	}
	return ""
}

func replyIncrex(c *call) protocol.Failure {
	op := &c.CounterOp
	r := &c.Result
	if !r.Applied && op.Flags&keyspace.Saturate != 0 {
		return "ERR applied increment would overflow"
	}
	applied := r.Value - r.Before
	c.denied = !r.Applied || applied != op.Value
	c.out.Integers(r.Value, applied)
	return ""
}

// floatIncrement holds the numbers of INCREX BYFLOAT.
type floatIncrement struct{ by, low, high *big.Float }

// The ends of an x86 long double.
var (
	maxFloat = new(big.Float).SetMantExp(new(big.Float).SetUint64(math.MaxUint64), 16384-64)
	minFloat = new(big.Float).Neg(maxFloat)
)

func (n *floatIncrement) setBounds(low, high *string) protocol.Failure {
	var ok bool
	n.low = minFloat
	if low != nil {
		n.low, ok = datatype.ParseLongDouble(*low)
		if !ok {
			return "ERR LBOUND is not a valid float"
		}
	}
	n.high = maxFloat
	if high != nil {
		n.high, ok = datatype.ParseLongDouble(*high)
		if !ok {
			return "ERR UBOUND is not a valid float"
		}
	}
	if n.low.Cmp(n.high) > 0 {
		return errBounds
	}
	return ""
}

// apply ends the handler. op has the flags and the expiry.
func (n *floatIncrement) apply(c *call, op keyspace.CounterOp) protocol.Failure {
	text := "0"
	switch {
	case c.value == nil:
		return needsValue
	case isCollection(c.value):
		return protocol.ErrWrongType
	case c.value.Kind != keyspace.Missing:
		text = datatype.Text(c.value)
	}
	old, ok := datatype.ParseLongDouble(text)
	switch {
	case !ok:
		return datatype.ErrFloat
	case old.IsInf():
		return "ERR value cannot be Infinity"
	}
	sum, exact := n.addClamped(old)
	c.denied = !exact
	if c.denied && op.Flags&keyspace.Saturate == 0 {
		writeFloats(c.out, datatype.FormatLongDouble(old), "0")
		return ""
	}
	applied, f := datatype.AddLongDoubles(sum, new(big.Float).Neg(old))
	if f != "" {
		return "ERR applied increment would be Infinity"
	}
	text = datatype.FormatLongDouble(sum)
	return c.store(text, keyspace.CounterOp{Flags: op.Flags, Expiry: op.Expiry}, func(c *call) protocol.Failure {
		writeFloats(c.out, text, datatype.FormatLongDouble(applied))
		return ""
	})
}

// addClamped returns old+n.by, or the bound that the sum passes.
func (n *floatIncrement) addClamped(old *big.Float) (sum *big.Float, exact bool) {
	switch sum, overflow := datatype.AddLongDoubles(old, n.by); {
	case overflow != "" && n.by.Sign() > 0, overflow == "" && sum.Cmp(n.high) > 0:
		return n.high, false
	case overflow != "" || sum.Cmp(n.low) < 0:
		return n.low, false
	default:
		return sum, true
	}
}

func writeFloats(w *protocol.Writer, value, applied string) {
	w.Array(2)
	if w.RESP3 {
		w.Raw("," + value + "\r\n," + applied + "\r\n")
	} else {
		w.Bulk(value, applied)
	}
}
