package redis

import (
	"fmt"
	"math"
	"path"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

func clock(c *call, _ []string) protocol.Failure {
	c.out.Array(2)
	c.out.Decimal(c.now / int64(time.Second))
	c.out.Decimal(c.now % int64(time.Second) / int64(time.Microsecond))
	return ""
}

func role(b *batch, _ []string) protocol.Failure {
	b.early.Array(3)
	b.early.Bulk("master")
	b.early.Integer(0)
	b.early.Array(0)
	return ""
}

// info gives the fields that clients and health checks read.
func info(b *batch, args []string) protocol.Failure {
	s := b.conn.server
	s.mu.Lock()
	clients := len(s.conns)
	s.mu.Unlock()
	var text []string
	for _, section := range [][2]string{
		{"Server", fmt.Sprintf("redis_version:%s\r\nredis_mode:standalone\r\nserver_name:murmurate\r\nmurmurate_version:%s\r\nuptime_in_seconds:%d",
			redisVersion, s.options.Version, time.Since(s.started)/time.Second)},
		{"Clients", "connected_clients:" + strconv.Itoa(clients)},
		{"Memory", memoryInfo()},
		{"Persistence", "loading:0"},
		{"Replication", "role:master\r\nconnected_slaves:0"},
		{"Cluster", "cluster_enabled:0"},
	} {
		name := strings.ToLower(section[0])
		if len(args) == 1 || slices.ContainsFunc(args[1:], func(arg string) bool {
			return protocol.Is(arg, name) || protocol.Is(arg, "default") || protocol.Is(arg, "all") || protocol.Is(arg, "everything")
		}) {
			text = append(text, "# "+section[0]+"\r\n"+section[1]+"\r\n")
		}
	}
	b.early.Verbatim(strings.Join(text, "\r\n"))
	return ""
}

// memoryInfo describes the memory of this process. The policy is noeviction, because a full node
// refuses new keys rather than drop those in use.
func memoryInfo() string {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	used := heap[0].Value.Uint64()
	limit := resources.MemoryLimit()
	if limit == math.MaxInt64 {
		limit = 0 // Redis's way to say that there is none
	}
	const mebibyte = 1 << 20
	return fmt.Sprintf("used_memory:%d\r\nused_memory_human:%.2fM\r\nmaxmemory:%d\r\nmaxmemory_human:%.2fM\r\nmaxmemory_policy:noeviction",
		used, float64(used)/mebibyte, limit, float64(limit)/mebibyte)
}

// settings are those that tools ask for with CONFIG GET.
var settings = [][2]string{{"appendonly", "no"}, {"databases", strconv.Itoa(Databases)}, {"save", ""}, {"timeout", "0"}}

func configCommand(b *batch, args []string) protocol.Failure {
	switch sub := args[1]; {
	case protocol.Is(sub, "help"):
		help(&b.early, "CONFIG", "GET")
		return ""
	case protocol.Is(sub, "set"), protocol.Is(sub, "rewrite"), protocol.Is(sub, "resetstat"):
		return errUnsupported("CONFIG "+strings.ToUpper(sub), "change Murmurate's configuration file")
	case !protocol.Is(sub, "get"):
		return errSubcommand(args)
	case len(args) == 2:
		return protocol.ErrArity("config|get")
	}
	var found []string
	for _, setting := range settings {
		if slices.ContainsFunc(args[2:], func(pattern string) bool {
			matched, _ := path.Match(strings.ToLower(protocol.Clip(pattern)), setting[0])
			return matched
		}) {
			found = append(found, setting[:]...)
		}
	}
	b.early.Pairs(len(found) / 2)
	b.early.Bulk(found...)
	return ""
}

// describeCommands handles COMMAND.
func describeCommands(b *batch, args []string) protocol.Failure {
	w := &b.early
	all := CommandNames()[1:]
	switch {
	case len(args) == 1, protocol.Is(args[1], "info") && len(args) == 2:
		describe(w, all)
	case protocol.Is(args[1], "info"):
		describe(w, args[2:])
	case protocol.Is(args[1], "getkeys") && len(args) > 2:
		return writeKeys(w, args[2:])
	case protocol.Is(args[1], "count"):
		w.Integer(int64(len(all)))
	case protocol.Is(args[1], "list") && len(args) == 2:
		w.Array(len(all))
		w.Bulk(all...)
	case protocol.Is(args[1], "help"):
		help(w, "COMMAND", "COUNT", "GETKEYS", "INFO", "LIST")
	default: // given an error for DOCS, redis-cli uses its built-in help
		return errSubcommand(args)
	}
	return ""
}

// describe writes each command's name, arity, flags and key positions, and four empty lists.
func describe(w *protocol.Writer, names []string) {
	w.Array(len(names))
	for _, name := range names {
		cmd := lookup(name)
		if cmd == nil {
			w.Null()
			continue
		}
		w.Array(10)
		w.Bulk(cmd.name)
		w.Integer(int64(cmd.arity))
		switch {
		case cmd.flags&scripted != 0:
			w.Raw("*1\r\n+movablekeys\r\n")
		case cmd.flags&reads != 0:
			w.Raw("*1\r\n+readonly\r\n")
		case cmd.flags&writes != 0:
			w.Raw("*1\r\n+write\r\n")
		default:
			w.Array(0)
		}
		first, last, step := cmd.keyPositions()
		w.Integer(int64(first))
		w.Integer(int64(last))
		w.Integer(int64(step))
		w.Raw("*0\r\n*0\r\n*0\r\n*0\r\n")
	}
}

// keyPositions tells a client in cluster mode which arguments are keys. A last of -1 means that they
// go on to the end. All are 0 if the command has no keys at fixed positions.
func (cmd *command) keyPositions() (first, last, step int) {
	switch {
	case cmd.join != nil, cmd.name == "watch":
		return 1, -1, cmd.keyStep()
	case cmd.name == "murmurate.check":
		return 2, 2, 1
	case cmd.flags&twoKeys != 0:
		return 1, 2, 1
	case cmd.flags&scripted == 0 && cmd.flags&(reads|writes) != 0:
		return 1, 1, 1
	}
	return 0, 0, 0
}

// writeKeys handles COMMAND GETKEYS, with which redis-py routes EVAL_RO and EVALSHA_RO.
func writeKeys(w *protocol.Writer, args []string) protocol.Failure {
	cmd := lookup(args[0])
	if cmd == nil {
		return "ERR Invalid command specified"
	}
	if !cmd.accepts(args) {
		return "ERR Invalid number of arguments specified for command"
	}
	if first, _, _ := cmd.keyPositions(); first == 0 && cmd.flags&scripted == 0 {
		return "ERR The command has no key arguments"
	}
	keys := slices.Collect(cmd.allKeys(args))
	w.Array(len(keys))
	w.Bulk(keys...)
	return ""
}

func help(w *protocol.Writer, name string, subcommands ...string) {
	w.Array(1)
	w.Raw("+" + name + " supports " + strings.Join(subcommands, ", ") + ".\r\n")
}
