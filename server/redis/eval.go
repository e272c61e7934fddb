package redis

import (
	"log/slog"
	"strings"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
	"github.com/murmurate/murmurate/server/redis/lua"
)

const (
	shaLength = 40

	errNoScript protocol.Failure = "NOSCRIPT No matching script. Please use EVAL."
)

// scriptKeys returns the keys of EVAL and its relatives.
func scriptKeys(args []string) ([]string, protocol.Failure) {
	switch n, ok := protocol.ParseInt(args[2]); {
	case !ok:
		return nil, protocol.ErrInteger
	case n < 0:
		return nil, "ERR Number of keys can't be negative"
	case n > int64(len(args)-3):
		return nil, "ERR Number of keys can't be greater than number of args"
	default:
		return args[3 : 3+n], ""
	}
}

func eval(b *batch, args []string) protocol.Failure {
	keys, f := scriptKeys(args)
	if f != "" {
		return f
	}
	s, f := b.conn.server.runner().scripts.Add(args[1])
	if f != "" {
		return f
	}
	return b.addScript(s, keys)
}

func evalsha(b *batch, args []string) protocol.Failure {
	if len(args[1]) != shaLength {
		return errNoScript
	}
	keys, f := scriptKeys(args)
	if f != "" {
		return f
	}
	s := b.conn.findScript(args[1])
	if s == nil {
		return errNoScript
	}
	return b.addScript(s, keys)
}

func (c *conn) findScript(sha string) *lua.Script {
	return c.server.runner().scripts.Find(c.ctx, strings.ToLower(sha))
}

func (b *batch) addScript(s *lua.Script, keys []string) protocol.Failure {
	if b.command.flags&reads != 0 && !s.ReadOnly() && strings.HasPrefix(s.Source(), "#!") {
		return "ERR Can not execute a script with write flag using *_ro command."
	}
	return b.addTask(keys, task{sha: s.SHA(), source: s.Source()})
}

// manageScripts handles SCRIPT.
func manageScripts(b *batch, args []string) protocol.Failure {
	c := b.conn
	w := &b.early
	scripts := b.conn.server.runner().scripts
	switch sub := strings.ToLower(protocol.Clip(args[1])); {
	case sub == "load" && len(args) != 3, sub == "exists" && len(args) < 3, sub == "kill" && len(args) != 2:
		return protocol.ErrArity("script|" + sub)
	case sub == "load":
		s, f := scripts.Load(c.ctx, args[2])
		if f != "" {
			return f
		}
		w.Bulk(s.SHA())
	case sub == "exists":
		w.Array(len(args) - 2)
		for _, sha := range args[2:] {
			w.Flag(c.findScript(sha) != nil)
		}
	case sub == "flush":
		if !validFlushOptions(args[2:]) {
			return "ERR SCRIPT FLUSH only support SYNC|ASYNC option"
		}
		scripts.Flush(c.ctx)
		c.audit(slog.LevelInfo, "Redis scripts flushed", "command", "SCRIPT FLUSH")
		w.OK()
	case sub == "kill": // a script stops at its limits long before Redis would call it busy
		return "NOTBUSY No scripts in execution right now."
	case sub == "help":
		help(w, "SCRIPT", "EXISTS", "FLUSH", "KILL", "LOAD")
	default:
		return errSubcommand(args)
	}
	return ""
}
