package redis

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/server/redis/datatype"
)

// valueCommands are templates, in which K is a key, T a text, F a float and I an index. Package
// datatype compares the options of its commands with Redis in more detail. A set begins with a word,
// because Redis sorts one that has only integers.
var valueCommands = strings.Split(`
	set K T, set K T get, set K T keepttl, set K T nx, setnx K T, getset K T, mset K T, mset K T K T K T,
	set K T ifeq T, set K T IFNE T get, set K T ifeq T xx, set K T nx ifne T, delex K, delex K ifeq T, delex K ifne T, delex K T T,
	del K K K, del K K K, del K K K, del K K K, type K, type K, expiretime K, pexpiretime K,
	append K T, getrange K I I, incrbyfloat K F, strlen K,
	hdel K T T, hexists K T, hget K T, hgetall K, hincrby K T I, hincrbyfloat K T F, hkeys K, hlen K, hmget K T T,
	hmset K T T T T, hset K T T, hsetnx K T T, hvals K,
	lindex K I, llen K, lpop K, lpush K T T, lpushx K T, lrange K I I, lrem K I T, lset K I T,
	ltrim K I I, rpop K I, rpush K T, rpushx K T,
	sadd K word T, scard K, sismember K T, smembers K, srem K T word,
	zadd K F T F T, zcard K, zcount K F F, zincrby K F T, zpopmax K, zpopmin K I, zrange K I I withscores, zrangebyscore K F F,
	zrank K T, zrem K T, zremrangebyrank K I I, zremrangebyscore K F F, zrevrange K I I, zrevrangebyscore K F F withscores,
	zrevrank K T, zscore K T`, ",")

func TestGeneratorHasEveryDatatypeCommand(t *testing.T) {
	for _, cmd := range datatype.Commands {
		if !slices.ContainsFunc(valueCommands, func(s string) bool { return strings.Fields(s)[0] == cmd.Name }) {
			t.Errorf("valueCommands lacks %s", cmd.Name)
		}
	}
}

func (g *generator) float() string {
	return g.pick("0", "1", "0.1", "-2.5", "1e-3", "3.25", "7", "-0.7", "1e2", "inf", "-inf", "x")
}

// onValue returns a command that a plain counter may not be able to serve.
func (g *generator) onValue() []string {
	switch n := g.IntN(12); {
	case n == 0:
		args := []string{"increx", g.key(), "byfloat", g.float()}
		for range g.IntN(3) {
			args = append(args, g.pick("lbound", "ubound"), g.float())
		}
		return append(args, g.options(2, "saturate", "saturate", "expiry", "enx", "persist")...)
	case n == 1 && g.tagged:
		return []string{g.pick("rename", "renamenx"), g.key(), g.key()}
	}
	args := strings.Fields(g.pick(valueCommands...))
	for i, arg := range args {
		switch arg {
		case "K":
			args[i] = g.key()
		case "T":
			args[i] = g.pick("x", "x", "1", "", "01", "1.5", "\x00\xff\r\n")
		case "F":
			args[i] = g.float()
		case "I":
			args[i] = strconv.Itoa(g.IntN(6) - 3)
		}
	}
	return args
}

// script returns an EVAL that calls random commands, and returns their replies.
func (g *generator) script() []string {
	keys := []string{g.key()}
	source := g.pick("", "", "redis.setresp(3) ") + "local r = {}\n"
	if g.tagged {
		for _, name := range keyNames {
			keys = append(keys, g.prefix+name)
		}
	}
	var argv []string
	for range g.IntN(6) {
		args := g.command()
		if cmd := lookup(args[0]); cmd == nil || cmd.run == nil || g.hasForeignKey(cmd, args) {
			continue // these errors differ from those of Redis on purpose
		}
		source += fmt.Sprintf("r[#r+1] = redis.%s(unpack(ARGV, %d, %d))\n", g.pick("call", "pcall", "pcall"), len(argv)+1, len(argv)+len(args))
		for _, arg := range args {
			if !g.tagged && strings.HasPrefix(arg, g.prefix) {
				arg = keys[0]
			}
			argv = append(argv, arg)
		}
	}
	return slices.Concat([]string{g.pick("eval", "eval", "eval", "eval_ro"), source + sortMapsAndSets + "return r", strconv.Itoa(len(keys))}, keys, argv)
}

// hasForeignKey reports whether damage to a command has put another word in the place of a key.
func (g *generator) hasForeignKey(cmd *command, args []string) bool {
	return cmd.flags&(reads|writes) != 0 && len(args) > 1 &&
		(!strings.HasPrefix(args[1], g.prefix) || (cmd.join != nil && args[len(args)-1] == "nonsense"))
}

// sortMapsAndSets turns each RESP3 map or set in r that has several entries into its kind and a
// sorted list. A script holds them as tables, whose order Lua leaves unspecified. The entries are
// written as numbers, because Redis compares strings by its locale.
const sortMapsAndSets = `
for i, reply in ipairs(r) do
	local entries = {}
	for key, value in pairs(type(reply) == "table" and (reply.map or reply.set) or {}) do
		local text = key .. "=" .. tostring(value)
		entries[#entries+1] = text:gsub(".", function(c) return string.format("%03d", c:byte()) end)
	end
	if #entries > 1 then
		table.sort(entries)
		r[i] = {reply.map and "map" or "set", entries}
	end
end
`
