package redis

import (
	"iter"
	"slices"

	"github.com/murmurate/murmurate/server/redis/datatype"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// command describes a command.
type command struct {
	name string
	// arity is the number of arguments, including the name. -n means at least n.
	arity int
	flags flags
	// run is set for the commands that scripts can call too, and handle for the others. handle
	// writes the reply to b.early, makes the command pending, or returns an error.
	run    handler
	handle func(b *batch, args []string) protocol.Failure
	// join is set if the command takes any number of keys. run is then called for each.
	join joinFunc
	// label is set if the command is reported as a decision.
	label string
	// index is the position in CommandNames.
	index int
}

type flags uint16

const (
	// reads and writes mean that the first argument is a key, except in a script.
	reads flags = 1 << iota
	writes
	// twoKeys means that the second argument is a key too, and pairs that a value follows each key.
	twoKeys
	pairs
	// scripted commands run a script.
	scripted
	// inProgram commands always need the values of their keys.
	inProgram
	// scans means that the work of a command depends on its key's value; see datatype.Work.
	scans
	// stringsOnly commands refuse a key that holds a collection.
	stringsOnly
	// public commands work before AUTH.
	public
	// immediate commands are not queued in a transaction.
	immediate
	// verbose commands have replies much longer than themselves.
	verbose
	// sequential commands reach owners from their handlers, so earlier commands must have run.
	sequential
)

var (
	unknown = command{name: "unknown"}
	// commands and byName are set by init, because handlers refer to them.
	commands []command
	byName   = map[string]*command{}
)

func init() {
	commands = []command{
		{name: "incr", arity: 2, flags: writes, run: increment(1), label: counterLabel},
		{name: "incrby", arity: 3, flags: writes, run: increment(1), label: counterLabel},
		{name: "decr", arity: 2, flags: writes, run: increment(-1), label: counterLabel},
		{name: "decrby", arity: 3, flags: writes, run: increment(-1), label: counterLabel},
		{name: "increx", arity: -2, flags: writes, run: increx, label: counterLabel},
		{name: "cl.throttle", arity: -1, flags: writes, run: throttle, label: throttleLabel},
		{name: "murmurate.check", arity: -3, handle: check},

		{name: "get", arity: 2, flags: reads | stringsOnly, run: get},
		{name: "mget", arity: -2, flags: reads, run: get, join: joinArray},
		{name: "exists", arity: -2, flags: reads, run: exists, join: joinCount},
		{name: "type", arity: 2, flags: reads, run: typeOf},
		{name: "del", arity: -2, flags: writes, run: del, join: joinCount},
		{name: "unlink", arity: -2, flags: writes, run: del, join: joinCount},
		{name: "getdel", arity: 2, flags: writes | stringsOnly, run: getdel},
		{name: "set", arity: -3, flags: writes, run: set},
		{name: "setnx", arity: 3, flags: writes, run: setnx},
		{name: "setex", arity: 4, flags: writes, run: setex(inSeconds)},
		{name: "psetex", arity: 4, flags: writes, run: setex(inMillis)},
		{name: "getset", arity: 3, flags: writes | stringsOnly, run: getset},
		{name: "mset", arity: -3, flags: writes | pairs, run: set, join: joinOK},
		{name: "delex", arity: -2, flags: writes, run: delex},
		{name: "rename", arity: 3, flags: writes | twoKeys | inProgram, run: rename},
		{name: "renamenx", arity: 3, flags: writes | twoKeys | inProgram, run: renamenx},
		{name: "flushdb", arity: -1, flags: sequential, handle: flushdb},
		{name: "flushall", arity: -1, flags: sequential, handle: flushall},

		{name: "expire", arity: -3, flags: writes, run: expire(inSeconds)},
		{name: "pexpire", arity: -3, flags: writes, run: expire(inMillis)},
		{name: "expireat", arity: -3, flags: writes, run: expire(atSecond)},
		{name: "pexpireat", arity: -3, flags: writes, run: expire(atMilli)},
		{name: "persist", arity: 2, flags: writes, run: persist},
		{name: "getex", arity: -2, flags: writes | stringsOnly, run: getex},
		{name: "ttl", arity: 2, flags: reads, run: ttl(1000)},
		{name: "pttl", arity: 2, flags: reads, run: ttl(1)},
		{name: "expiretime", arity: 2, flags: reads | inProgram, run: expiretime(1000)},
		{name: "pexpiretime", arity: 2, flags: reads | inProgram, run: expiretime(1)},

		{name: "eval", arity: -3, flags: scripted | writes, handle: eval, label: scriptLabel},
		{name: "evalsha", arity: -3, flags: scripted | writes, handle: evalsha, label: scriptLabel},
		{name: "eval_ro", arity: -3, flags: scripted | reads, handle: eval, label: scriptLabel},
		{name: "evalsha_ro", arity: -3, flags: scripted | reads, handle: evalsha, label: scriptLabel},
		{name: "script", arity: -2, handle: manageScripts},

		{name: "multi", arity: 1, flags: immediate, handle: multi},
		{name: "exec", arity: 1, flags: immediate, handle: exec},
		{name: "discard", arity: 1, flags: immediate, handle: discard},
		{name: "watch", arity: -2, flags: immediate | sequential, handle: watch},
		{name: "unwatch", arity: 1, handle: unwatch},

		{name: "hello", arity: -1, flags: public | verbose, handle: hello},
		{name: "auth", arity: -2, flags: public, handle: auth},
		{name: "quit", arity: -1, flags: public | immediate, handle: quit},
		{name: "reset", arity: 1, flags: public | immediate, handle: reset},
		{name: "select", arity: 2, handle: selectDatabase},
		{name: "ping", arity: -1, run: ping},
		{name: "echo", arity: 2, run: echo},
		{name: "client", arity: -2, flags: verbose, handle: client},

		{name: "time", arity: 1, run: clock},
		{name: "role", arity: 1, handle: role},
		{name: "info", arity: -1, flags: verbose, handle: info},
		{name: "config", arity: -2, flags: verbose, handle: configCommand},
		{name: "command", arity: -1, flags: verbose, handle: describeCommands},
		{name: "cluster", arity: -2, flags: verbose, handle: describeCluster},
		{name: "readonly", arity: 1, handle: acknowledge},
		{name: "readwrite", arity: 1, handle: acknowledge},
	}
	for _, d := range datatype.Commands {
		commands = append(commands, fromDatatype(d))
	}
	for i := range commands {
		commands[i].index = i + 1
		byName[commands[i].name] = &commands[i]
	}
}

// indexed are the commands of package datatype that read little more than they reply.
var indexed = []string{
	"getrange", "strlen", "hlen", "lindex", "llen", "lrange", "scard", "smembers",
	"zcard", "zcount", "zrange", "zrangebyscore", "zrevrange", "zrevrangebyscore",
}

func fromDatatype(d datatype.Command) command {
	access := reads | scans
	if d.Writes {
		access = writes | scans
	} else if slices.Contains(indexed, d.Name) {
		access = reads
	}
	return command{
		name: d.Name, arity: d.Arity, flags: access | inProgram,
		run: func(c *call, args []string) protocol.Failure { return d.Run(c.value, args, c.out) },
	}
}

// accepts reports whether the number of args fits the command's arity.
func (cmd *command) accepts(args []string) bool {
	return len(args) == cmd.arity || (cmd.arity < 0 && len(args) >= -cmd.arity)
}

// keys returns the keys among args, or the first if the command has a join.
func (cmd *command) keys(args []string) ([]string, protocol.Failure) {
	switch {
	case cmd.flags&scripted != 0:
		return scriptKeys(args)
	case cmd.flags&twoKeys != 0:
		return args[1:3], ""
	case cmd.flags&(reads|writes) != 0 && len(args) > 1:
		return args[1:2], ""
	}
	return nil, ""
}

// allKeys yields every key among args.
func (cmd *command) allKeys(args []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		first, last, step := cmd.keyPositions()
		if cmd.flags&scripted != 0 {
			keys, _ := scriptKeys(args) // an invalid number means none
			first = firstScriptKey
			last = firstScriptKey + len(keys) - 1
			step = 1
		}
		for i := first; first > 0 && i < len(args) && (last < 0 || i <= last); i += step {
			if !yield(args[i]) {
				return
			}
		}
	}
}

// firstScriptKey is the position of the first key among the arguments of EVAL and its relatives.
const firstScriptKey = 3

// keyStep returns how many arguments a command with a join has for each key.
func (cmd *command) keyStep() int {
	if cmd.flags&pairs != 0 {
		return 2
	}
	return 1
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
	var folded [maxNameLength]byte
	if len(name) > len(folded) {
		return nil
	}
	for i := range len(name) {
		folded[i] = protocol.Lower(name[i])
	}
	return byName[string(folded[:len(name)])]
}

// dispatch handles one command. text is the command as it was sent. It reports false, and does
// nothing, if the command must begin a new batch.
func (b *batch) dispatch(args []string, text string) (handled bool) {
	c := b.conn
	cmd := b.command
	if cmd == nil || !protocol.Is(args[0], cmd.name) { // most clients repeat one command
		cmd = lookup(args[0])
	}
	switch {
	case cmd == nil && (protocol.Is(args[0], "post") || protocol.Is(args[0], "host:")):
		// A web page can make a browser send commands in the body of a request.
		c.warn("closing a Redis connection that sent an HTTP request")
		c.closing = true
	case cmd == nil:
		if c.authenticated {
			c.noteUnsupported(args[0])
		}
		b.reject(&unknown, unsupported(args))
	case !cmd.accepts(args):
		b.reject(cmd, protocol.ErrArity(cmd.name))
	case !c.authenticated && cmd.flags&public == 0:
		b.reject(cmd, "NOAUTH Authentication required.")
	default:
		return b.start(cmd, args, text)
	}
	return true
}

// start is the part of dispatch that follows for a valid command of an authenticated client.
func (b *batch) start(cmd *command, args []string, text string) (handled bool) {
	c := b.conn
	switch refusal := c.refusal(cmd, args); {
	case refusal != "":
		b.reject(cmd, refusal)
	case c.tx.open && cmd.flags&(sequential|immediate) == sequential:
		b.reject(cmd, "ERR Command not allowed inside a transaction")
	case cmd.flags&sequential != 0 && len(b.pending) > 0:
		return false
	case c.tx.open && cmd.flags&immediate == 0:
		b.queue(cmd, args, text)
	default:
		b.translate(cmd, args, text)
	}
	return true
}

// reject refuses a command before it runs or is queued, which fails an open transaction.
func (b *batch) reject(cmd *command, f protocol.Failure) {
	if c := b.conn; cmd.name == "exec" {
		c.endTransaction()
		f = discarded(f)
	} else if c.tx.open {
		c.endTransaction()
		c.tx.open = true
		c.tx.failed = true
	} else if cmd.name == "watch" {
		c.watched.refused = true
	}
	b.answered(cmd, f)
}
