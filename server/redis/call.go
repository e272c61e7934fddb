package redis

import (
	"math"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// call is the context of a command that both clients and scripts can send.
//
// The node that receives the command calls its handler without a value. If the handler ends in
// [call.apply], the operation goes to the key's owner, and the reply is written from its result.
// If it returns needsValue, the command goes there in a program, which calls the handler again.
type call struct {
	command *command
	out     *protocol.Writer
	// value is that of the key, and target that of the second key of RENAME. Both are nil
	// outside a program.
	value, target *keyspace.Value
	// now is in Unix ns. Outside a program, only commands without a key have it.
	now int64

	// Command holds the operation and its result.
	*decide.Command
	reply replyFunc
	// interval is that of CL.THROTTLE, in ns.
	interval int64
	// before is the value that the operation found in a program.
	before keyspace.Value
	// denied is set by a command that is reported as a decision.
	denied bool
}

type (
	// handler writes a command's reply to c.out, calls c.apply, or returns an error.
	handler func(c *call, args []string) protocol.Failure
	// replyFunc writes the reply for c.Result to c.out, or returns an error.
	replyFunc func(c *call) protocol.Failure
)

// needsValue is returned by a handler that can only run in a program. No client sees it.
const needsValue protocol.Failure = "needs a value"

// apply ends a handler with an operation on its key.
func (c *call) apply(op keyspace.CounterOp, reply replyFunc) protocol.Failure {
	c.CounterOp = op
	c.reply = reply
	if c.value == nil {
		return ""
	}
	return c.applyToValue()
}

func (c *call) applyToValue() protocol.Failure {
	v := c.value
	adds := c.Kind == keyspace.OpAdd || c.Kind == keyspace.OpThrottle
	switch {
	case isCollection(v) && (adds || c.command.flags&stringsOnly != 0):
		return protocol.ErrWrongType
	case v.Kind == keyspace.String && adds:
		return protocol.ErrInteger
	}
	state := v.Counter()
	if v.Kind != keyspace.Missing && !v.Expires {
		state.End = math.MaxInt64 // the table decides when such a value ends
	}
	c.before = *v
	state, c.Result = c.Apply(state, c.now)
	switch {
	case !c.Result.Applied || c.Kind == keyspace.OpGet:
		return c.reply(c)
	case c.Kind == keyspace.OpExpire && c.Result.TTL != keyspace.MissingCounter:
		v.Expires = state.Expires
		v.End = state.End
	default:
		*v = keyspace.FromCounter(state)
	}
	if v.Kind != keyspace.Missing && !v.Expires {
		v.End = c.before.End
		if c.before.Expires {
			v.End = 0
		}
	}
	return c.reply(c)
}

func isCollection(v *keyspace.Value) bool { return v.Kind > keyspace.String }
