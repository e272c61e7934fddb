package redis

import (
	"math"
	"time"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// timeUnit says how a command means a time.
type timeUnit struct {
	when   keyspace.When
	millis int64
}

var (
	inSeconds = timeUnit{keyspace.ExpireAfter, 1000}
	inMillis  = timeUnit{keyspace.ExpireAfter, 1}
	atSecond  = timeUnit{keyspace.ExpireAt, 1000}
	atMilli   = timeUnit{keyspace.ExpireAt, 1}

	forever = keyspace.Expiry{When: keyspace.ExpireNever}
)

func errExpireTime(cmd *command) protocol.Failure {
	return protocol.Failure("ERR invalid expire time in '" + cmd.name + "' command")
}

// parse reads a time, which must fit in an int64 as Unix ms.
func (u timeUnit) parse(cmd *command, text string) (keyspace.Expiry, protocol.Failure) {
	n, ok := protocol.ParseInt(text)
	if !ok {
		return keyspace.Expiry{}, protocol.ErrInteger
	}
	ms, ok := multiply(n, u.millis)
	if !ok || (u.when == keyspace.ExpireAfter && ms > keyspace.MaxExpiry && ms > math.MaxInt64-time.Now().UnixMilli()) {
		return keyspace.Expiry{}, errExpireTime(cmd)
	}
	return keyspace.Expiry{When: u.when, Millis: ms}, ""
}

// positive is parse for the commands that refuse 0 and less.
func (u timeUnit) positive(cmd *command, text string) (keyspace.Expiry, protocol.Failure) {
	e, f := u.parse(cmd, text)
	if f == "" && e.Millis <= 0 {
		f = errExpireTime(cmd)
	}
	return e, f
}

// expiryOption is the choice among EX, PX, EXAT, PXAT and one keyword without a time.
type expiryOption struct {
	given bool
	unit  timeUnit // zero for the keyword
	time  string
}

// read takes the option with which args begin, and returns them from its last word on. It
// reports false if there is none, or if a different one was given before.
func (o *expiryOption) read(args []string, keyword string) (rest []string, ok bool) {
	next := expiryOption{given: true}
	switch option := args[0]; {
	case protocol.Is(option, keyword):
	case len(args) == 1:
		return args, false
	case protocol.Is(option, "ex"):
		next.unit = inSeconds
	case protocol.Is(option, "px"):
		next.unit = inMillis
	case protocol.Is(option, "exat"):
		next.unit = atSecond
	case protocol.Is(option, "pxat"):
		next.unit = atMilli
	default:
		return args, false
	}
	if next.timed() {
		next.time = args[1]
		args = args[1:]
	}
	ok = !o.given || o.unit == next.unit
	*o = next
	return args, ok
}

func (o *expiryOption) timed() bool { return o.unit != timeUnit{} }

// resolve returns the expiry that was chosen, given what no option and the keyword mean.
func (o *expiryOption) resolve(cmd *command, absent, keyword keyspace.Expiry) (keyspace.Expiry, protocol.Failure) {
	switch {
	case o.timed():
		return o.unit.positive(cmd, o.time)
	case o.given:
		return keyword, ""
	}
	return absent, ""
}

func expire(unit timeUnit) handler {
	return func(c *call, args []string) protocol.Failure {
		const comparisons = keyspace.IfLater | keyspace.IfEarlier
		var conditions keyspace.OpFlags
		for _, option := range args[3:] {
			switch {
			case protocol.Is(option, "nx"):
				conditions |= keyspace.IfNoExpiry
			case protocol.Is(option, "xx"):
				conditions |= keyspace.IfExpiry
			case protocol.Is(option, "gt"):
				conditions |= keyspace.IfLater
			case protocol.Is(option, "lt"):
				conditions |= keyspace.IfEarlier
			default:
				return protocol.Failure("ERR Unsupported option " + protocol.Clip(option))
			}
		}
		switch {
		case conditions&keyspace.IfNoExpiry != 0 && conditions != keyspace.IfNoExpiry:
			return "ERR NX and XX, GT or LT options at the same time are not compatible"
		case conditions&comparisons == comparisons:
			return "ERR GT and LT options at the same time are not compatible"
		}
		when, f := unit.parse(c.command, args[2])
		if f != "" {
			return f
		}
		return c.apply(keyspace.CounterOp{Kind: keyspace.OpExpire, Flags: conditions, Expiry: when}, replyApplied)
	}
}

func persist(c *call, _ []string) protocol.Failure {
	return c.apply(keyspace.CounterOp{Kind: keyspace.OpExpire, Flags: keyspace.IfExpiry, Expiry: forever}, replyApplied)
}

func getex(c *call, args []string) protocol.Failure {
	var expiry expiryOption
	for rest := args[2:]; len(rest) > 0; rest = rest[1:] {
		var ok bool
		rest, ok = expiry.read(rest, "persist")
		if !ok {
			return protocol.ErrSyntax
		}
	}
	when, f := expiry.resolve(c.command, keyspace.Expiry{}, forever)
	if f == "" {
		return c.apply(keyspace.CounterOp{Kind: keyspace.OpExpire, Expiry: when}, replyBefore)
	}
	// Redis looks at the time only if the key exists.
	return c.apply(keyspace.CounterOp{}, func(c *call) protocol.Failure {
		if c.Result.Existed {
			return f
		}
		return replyBefore(c)
	})
}

// ttl handles TTL and PTTL, which round to the nearest unit of so many ms.
func ttl(unit int64) handler {
	reply := func(c *call) protocol.Failure {
		left := c.Result.TTL
		if left > 0 {
			left = (left + unit/2) / unit
		}
		c.out.Integer(left)
		return ""
	}
	return func(c *call, _ []string) protocol.Failure { return c.apply(keyspace.CounterOp{}, reply) }
}

// expiretime handles EXPIRETIME and PEXPIRETIME, which round as ttl does.
func expiretime(unit int64) handler {
	return func(c *call, _ []string) protocol.Failure {
		switch v := c.value; {
		case v.Kind == keyspace.Missing:
			c.out.Integer(keyspace.MissingCounter)
		case !v.Expires:
			c.out.Integer(keyspace.NoExpiry)
		default:
			c.out.Integer((v.End + unit/2) / unit)
		}
		return ""
	}
}
