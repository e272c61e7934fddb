package resp

import (
	"math"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/serve/resp/protocol"
)

// increx reports the first of several errors in the same order as Redis.
func increx(b *batch, args []string) protocol.Failure {
	op := counter.Op{Kind: counter.Add, Value: 1, Min: math.MinInt64, Max: math.MaxInt64}
	var (
		by, low, high *string
		expiry        expiryOption
		ok            bool
	)
	for rest := args[2:]; len(rest) > 0; rest = rest[1:] {
		switch option, hasValue := rest[0], len(rest) > 1; {
		case protocol.Is(option, "ubound") && hasValue && high == nil:
			high, rest = &rest[1], rest[1:]
		case protocol.Is(option, "lbound") && hasValue && low == nil:
			low, rest = &rest[1], rest[1:]
		case protocol.Is(option, "byint") && hasValue && by == nil:
			by, rest = &rest[1], rest[1:]
			if op.Value, ok = protocol.ParseInt(*by); !ok {
				return "ERR Increment is not an integer or out of range"
			}
		case protocol.Is(option, "byfloat") && hasValue && by == nil:
			return errUnsupported("BYFLOAT", noFloats)
		case protocol.Is(option, "saturate") && op.Flags&counter.Saturate == 0:
			op.Flags |= counter.Saturate
		case protocol.Is(option, "enx") && op.Flags&counter.IfNoExpiry == 0:
			op.Flags |= counter.IfNoExpiry
		case expiry.given:
			return protocol.ErrSyntax
		default:
			rest, ok = expiry.read(rest, "persist")
			if !ok {
				return protocol.ErrSyntax
			}
		}
		if op.Flags&counter.IfNoExpiry != 0 && expiry.given && !expiry.timed() {
			return protocol.ErrSyntax
		}
	}
	if low != nil {
		if op.Min, ok = protocol.ParseInt(*low); !ok {
			return "ERR LBOUND is not an integer or out of range"
		}
	}
	if high != nil {
		if op.Max, ok = protocol.ParseInt(*high); !ok {
			return "ERR UBOUND is not an integer or out of range"
		}
	}
	switch {
	case op.Min > op.Max:
		return "ERR LBOUND can't be greater than UBOUND"
	case op.Flags&counter.IfNoExpiry != 0 && !expiry.given:
		return "ERR ENX flag requires an expiration"
	case low != nil || high != nil:
		op.Flags |= counter.Bounded
	}
	var f protocol.Failure
	if op.Expiry, f = expiry.resolve(b.command, counter.Expiry{}, forever); f != "" {
		return f
	}
	return b.single(args[1], op, replyIncrex)
}

func replyIncrex(b *batch, p *pending, ops []decide.Command) protocol.Failure {
	op, r := &ops[0].Op, &ops[0].Result
	if !r.Applied && op.Flags&counter.Saturate != 0 {
		b.report(p, &ops[0], decide.Failed)
		return "ERR applied increment would overflow"
	}
	applied, outcome := r.Value-r.Before, decide.Allowed
	if !r.Applied || applied != op.Value {
		outcome = decide.Denied
	}
	b.report(p, &ops[0], outcome)
	b.out.Integers(r.Value, applied)
	return ""
}

// errCell begins every error of redis-cell.
const errCell protocol.Failure = "Cell error: Store error: "

// throttle handles CL.THROTTLE key max_burst count period [quantity].
func throttle(b *batch, args []string) protocol.Failure {
	if len(args) != 5 && len(args) != 6 {
		return errCell + "Usage: cl.throttle <key> <max_burst> <count per period> <period> [<quantity>]"
	}
	numbers := [4]int64{3: 1}
	for i, arg := range args[2:] {
		var err error
		if numbers[i], err = strconv.ParseInt(arg, 10, 64); err != nil {
			return errCell + "Couldn't parse as integer: " + protocol.Failure(protocol.Clip(arg))
		}
	}
	burst, count, quantity := numbers[0], numbers[1], numbers[3]
	period, periodFits := multiply(numbers[2], int64(time.Second))
	if count == 0 || period/count == 0 {
		return errCell + "Zero rates are not supported"
	}
	interval := period / count
	tolerance, toleranceFits := multiply(burst+1, interval)
	if !periodFits || !toleranceFits || burst == math.MaxInt64 || tolerance > maxRefill {
		return errCell + "Out of range: the period or the time to refill the bucket is over 200 years"
	}
	cost, _ := multiply(quantity, interval)
	b.add(args[1], counter.Op{Kind: counter.Throttle, Value: cost, Max: tolerance})
	b.later(args[1], replyThrottle).interval = interval
	return ""
}

// maxRefill keeps a throttle's time within int64 as Unix ns.
const maxRefill = int64(200 * 365 * 24 * time.Hour)

func replyThrottle(b *batch, p *pending, ops []decide.Command) protocol.Failure {
	interval, cost, tolerance, debt := p.interval, ops[0].Op.Value, ops[0].Op.Max, ops[0].Result.Value
	limited, retry, outcome := int64(0), int64(-1), decide.Allowed
	if !ops[0].Result.Applied {
		limited, outcome = 1, decide.Denied
		if cost <= tolerance {
			retry = cellSeconds(debt - (tolerance - cost))
		}
	}
	var remaining int64
	if debt < tolerance {
		remaining = (tolerance - debt) / interval
	}
	b.report(p, &ops[0], outcome)
	b.out.Integers(limited, tolerance/interval, remaining, retry, cellSeconds(debt))
	return ""
}

// cellSeconds rounds ns up to seconds, ignoring fractions below a millisecond.
func cellSeconds(ns int64) int64 { return (ns/int64(time.Millisecond) + 999) / 1000 }

// multiply returns a×b, or the end of int64 that the product passes.
func multiply(a, b int64) (product int64, exact bool) {
	switch product = a * b; {
	case b == 0 || product/b == a && (a != math.MinInt64 || b != -1):
		return product, true
	case (a < 0) != (b < 0):
		return math.MinInt64, false
	}
	return math.MaxInt64, false
}
