package resp

import (
	"strings"

	"github.com/murmurate/murmurate/internal/serve/resp/protocol"
)

// command describes a command.
type command struct {
	name string
	// arity is the number of arguments, including the name. -n means at least n.
	arity int
	flags flags
	// handle either writes the reply to b.early, calls b.later, or returns an error.
	handle func(b *batch, args []string) protocol.Failure
	// label is set if the command is reported as a decision.
	label string
	// index is the position in CommandNames.
	index int
}

type flags uint8

const (
	// reads and writes mean that the first argument is a key, and manyKeys that all are.
	reads flags = 1 << iota
	writes
	manyKeys
	// public commands work before AUTH.
	public
	// immediate commands are not queued in a transaction.
	immediate
	// verbose commands have replies much longer than themselves.
	verbose
)

var (
	unknown = command{name: "unknown"}
	// commands and byName are set by init, because handlers refer to them.
	commands []command
	byName   = map[string]*command{}
)

func init() {
	commands = []command{
		{name: "incr", arity: 2, flags: writes, handle: increment(1), label: counterLabel},
		{name: "incrby", arity: 3, flags: writes, handle: increment(1), label: counterLabel},
		{name: "decr", arity: 2, flags: writes, handle: increment(-1), label: counterLabel},
		{name: "decrby", arity: 3, flags: writes, handle: increment(-1), label: counterLabel},
		{name: "increx", arity: -2, flags: writes, handle: increx, label: counterLabel},
		{name: "cl.throttle", arity: -1, flags: writes, handle: throttle, label: throttleLabel},
		{name: "murmurate.check", arity: -3, handle: check},

		{name: "get", arity: 2, flags: reads, handle: get},
		{name: "mget", arity: -2, flags: reads | manyKeys, handle: mget},
		{name: "exists", arity: -2, flags: reads | manyKeys, handle: exists},
		{name: "type", arity: 2, flags: reads, handle: typeOf},
		{name: "del", arity: -2, flags: writes | manyKeys, handle: del},
		{name: "unlink", arity: -2, flags: writes | manyKeys, handle: del},
		{name: "getdel", arity: 2, flags: writes, handle: getdel},
		{name: "set", arity: -3, flags: writes, handle: set},
		{name: "setnx", arity: 3, flags: writes, handle: setnx},
		{name: "setex", arity: 4, flags: writes, handle: setex(inSeconds)},
		{name: "psetex", arity: 4, flags: writes, handle: setex(inMillis)},
		{name: "getset", arity: 3, flags: writes, handle: getset},

		{name: "expire", arity: -3, flags: writes, handle: expire(inSeconds)},
		{name: "pexpire", arity: -3, flags: writes, handle: expire(inMillis)},
		{name: "expireat", arity: -3, flags: writes, handle: expire(atSecond)},
		{name: "pexpireat", arity: -3, flags: writes, handle: expire(atMilli)},
		{name: "persist", arity: 2, flags: writes, handle: persist},
		{name: "getex", arity: -2, flags: writes, handle: getex},
		{name: "ttl", arity: 2, flags: reads, handle: ttl(1000)},
		{name: "pttl", arity: 2, flags: reads, handle: ttl(1)},

		{name: "multi", arity: 1, flags: immediate, handle: multi},
		{name: "exec", arity: 1, flags: immediate, handle: exec},
		{name: "discard", arity: 1, flags: immediate, handle: discard},
		{name: "unwatch", arity: 1, handle: unwatch},

		{name: "hello", arity: -1, flags: public | verbose, handle: hello},
		{name: "auth", arity: -2, flags: public, handle: auth},
		{name: "quit", arity: -1, flags: public | immediate, handle: quit},
		{name: "reset", arity: 1, flags: public | immediate, handle: reset},
		{name: "select", arity: 2, handle: selectDatabase},
		{name: "ping", arity: -1, handle: ping},
		{name: "echo", arity: 2, handle: echo},
		{name: "client", arity: -2, flags: verbose, handle: client},

		{name: "time", arity: 1, handle: clock},
		{name: "role", arity: 1, handle: role},
		{name: "info", arity: -1, flags: verbose, handle: info},
		{name: "config", arity: -2, flags: verbose, handle: config},
		{name: "command", arity: -1, flags: verbose, handle: describeCommands},
	}
	for i := range commands {
		commands[i].index = i + 1
		byName[commands[i].name] = &commands[i]
	}
}

// CommandNames returns the names by which [Hooks.Commands] counts, in lower case. The list is
// fixed. Its first entry, "unknown", stands for every other command and for malformed input.
func CommandNames() []string {
	names := []string{unknown.name}
	for i := range commands {
		names = append(names, commands[i].name)
	}
	return names
}

// lookup returns nil for a command that is not supported.
func lookup(name string) *command {
	var folded [len("murmurate.check")]byte
	if len(name) > len(folded) {
		return nil
	}
	for i := range len(name) {
		folded[i] = protocol.Lower(name[i])
	}
	return byName[string(folded[:len(name)])]
}

// dispatch handles one command. text is the command as it was sent.
func (b *batch) dispatch(args []string, text string) {
	c, cmd := b.conn, lookup(args[0])
	switch {
	case cmd == nil && (protocol.Is(args[0], "post") || protocol.Is(args[0], "host:")):
		// A web page can make a browser send commands in the body of a request.
		c.warn("closing a Redis connection that sent an HTTP request")
		c.closing = true
	case cmd == nil:
		b.reject(&unknown, unsupported(args))
	case len(args) != cmd.arity && (cmd.arity > 0 || len(args) < -cmd.arity):
		b.reject(cmd, protocol.ErrArity(cmd.name))
	case !c.authenticated && cmd.flags&public == 0:
		b.reject(cmd, "NOAUTH Authentication required.")
	case c.tx.open && cmd.flags&immediate == 0:
		b.queue(cmd, args, text)
	default:
		b.translate(cmd, args)
	}
}

// reject refuses a command before it runs or is queued, which fails an open transaction.
func (b *batch) reject(cmd *command, f protocol.Failure) {
	if c := b.conn; cmd.name == "exec" {
		c.endTransaction()
		f = errDiscarded + protocol.Failure(strings.TrimPrefix(string(f), "ERR "))
	} else if c.tx.open {
		c.endTransaction()
		c.tx.open, c.tx.failed = true, true
	}
	b.answered(cmd, f)
}
