package lua

import (
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

func redisLibrary() library {
	return library{
		"call":         function(redisCall),
		"pcall":        function(redisPcall),
		"error_reply":  function(redisErrorReply),
		"status_reply": function(redisStatusReply),
		"sha1hex":      function(redisSHA1),
		"setresp":      builtin(redisSetResp),

		"log":         builtin(redisLog),
		"LOG_DEBUG":   lua.LNumber(0),
		"LOG_VERBOSE": lua.LNumber(1),
		"LOG_NOTICE":  lua.LNumber(2),
		"LOG_WARNING": lua.LNumber(3),

		"replicate_commands": function(func(*machine) value { return lua.LTrue }),
		"set_repl":           builtin(redisSetRepl),
		"REPL_NONE":          lua.LNumber(0),
		"REPL_AOF":           lua.LNumber(1),
		"REPL_REPLICA":       lua.LNumber(2),
		"REPL_SLAVE":         lua.LNumber(2),
		"REPL_ALL":           lua.LNumber(3),

		"REDIS_VERSION":     lua.LString("8.8.0"),
		"REDIS_VERSION_NUM": lua.LNumber(0x08_08_00),
	}
}

// errorTable returns {err = text}. A single word is given the code ERR.
func (m *machine) errorTable(text string) value {
	if !strings.Contains(text, " ") {
		text = "ERR " + text
	}
	m.allocate(len(text))
	return m.wrap(lua.LString("err"), lua.LString(strings.TrimRight(text, "\r\n")))
}

// require raises an error table unless ok.
func (m *machine) require(ok bool, problem string) {
	if !ok {
		m.throw(m.errorTable("ERR " + problem))
	}
}

func redisCall(m *machine) value {
	reply := redisPcall(m)
	if t, ok := reply.(*table); ok && t.field("err") != lua.LNil {
		m.throw(reply)
	}
	return reply
}

func redisPcall(m *machine) value {
	if m.argCount() == 0 {
		return m.errorTable("ERR Please specify at least one argument for this redis lib call")
	}
	m.command = m.command[:0]
	for i := range m.argCount() {
		switch arg := m.arg(i + 1).(type) {
		case lua.LString:
			m.command = append(m.command, string(arg))
		case lua.LNumber:
			m.command = append(m.command, formatArgument(float64(arg)))
		default:
			return m.errorTable("ERR Lua redis lib command arguments must be strings or integers")
		}
		m.spend(numberSteps)
		m.allocate(len(m.command[i])) // the host may store it
	}
	m.hostOut.Buf = m.commandReply[:0]
	scanned := m.host.Call(&m.hostOut, m.command)
	clear(m.command)
	m.commandReply = m.hostOut.Buf
	m.allocate(len(m.commandReply))
	m.spend(commandSteps + scanned/bytesPerStep)
	return m.readReply()
}

// formatArgument formats a number for a command. Unlike tostring, it loses no precision.
func formatArgument(n float64) string {
	switch {
	case n == math.Trunc(n) && math.Abs(n) <= 1<<62:
		return strconv.FormatInt(int64(n), 10)
	case !isFinite(n):
		return formatNumber(n)
	}
	var digits [32]byte
	return string(protocol.AppendDouble(digits[:0], n))
}

const errReplyArguments = "ERR wrong number or type of arguments"

func redisErrorReply(m *machine) value {
	text, ok := m.arg(1).(lua.LString)
	if !ok || m.argCount() != 1 {
		text = errReplyArguments
	}
	return m.errorTable(strings.TrimPrefix(cString(string(text)), "-"))
}

func redisStatusReply(m *machine) value {
	if m.arg(1).Type() != lua.LTString || m.argCount() != 1 {
		return m.errorTable(errReplyArguments)
	}
	return m.wrap(lua.LString("ok"), m.arg(1))
}

func redisSHA1(m *machine) value {
	m.require(m.argCount() == 1, "wrong number of arguments")
	text, _ := m.toText(m.arg(1))
	m.spend(20 + len(text)/8)
	return lua.LString(sha1Hex(text))
}

func redisSetResp(m *machine) int {
	m.require(m.argCount() == 1, "redis.setresp() requires one argument.")
	version, _ := m.toNumber(m.arg(1))
	m.require(2 <= version && version < 4, "RESP version must be 2 or 3.")
	m.hostOut.RESP3 = version >= 3
	return 0
}

// redisLog only checks its arguments. A message may contain keys, which a node never logs.
func redisLog(m *machine) int {
	m.require(m.argCount() >= 2, "redis.log() requires two arguments or more.")
	level, ok := m.toNumber(m.arg(1))
	m.require(ok, "First argument must be a number (log level).")
	m.require(-1 < level && level < 4, "Invalid log level.")
	return 0
}

// redisSetRepl only checks its argument. Every write is replicated.
func redisSetRepl(m *machine) int {
	m.require(m.argCount() == 1, "redis.set_repl() requires one argument.")
	flags, _ := m.toNumber(m.arg(1))
	m.require(-1 < flags && flags < 4, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	return 0
}
