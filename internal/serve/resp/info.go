package resp

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

func clock(b *batch, _ []string) failure {
	now := time.Now()
	b.early.array(2)
	b.early.decimal(now.Unix())
	b.early.decimal(int64(now.Nanosecond() / 1000))
	return ""
}

func role(b *batch, _ []string) failure {
	b.early.array(3)
	b.early.bulk("master")
	b.early.integer(0)
	b.early.array(0)
	return ""
}

// info gives the fields that clients and health checks read.
func info(b *batch, args []string) failure {
	s := b.conn.server
	s.mu.Lock()
	clients := len(s.conns)
	s.mu.Unlock()
	var text []string
	for _, section := range [][2]string{
		{"Server", fmt.Sprintf("redis_version:%s\r\nredis_mode:standalone\r\nserver_name:murmurate\r\nmurmurate_version:%s\r\nuptime_in_seconds:%d",
			redisVersion, s.options.Version, time.Since(s.started)/time.Second)},
		{"Clients", "connected_clients:" + strconv.Itoa(clients)},
		{"Persistence", "loading:0"},
		{"Replication", "role:master\r\nconnected_slaves:0"},
		{"Cluster", "cluster_enabled:0"},
	} {
		name := strings.ToLower(section[0])
		if len(args) == 1 || slices.ContainsFunc(args[1:], func(arg string) bool {
			return is(arg, name) || is(arg, "default") || is(arg, "all") || is(arg, "everything")
		}) {
			text = append(text, "# "+section[0]+"\r\n"+section[1]+"\r\n")
		}
	}
	b.early.verbatim(strings.Join(text, "\r\n"))
	return ""
}

// settings are those that tools ask for with CONFIG GET.
var settings = [][2]string{{"appendonly", "no"}, {"databases", strconv.Itoa(len(databases))}, {"save", ""}, {"timeout", "0"}}

func config(b *batch, args []string) failure {
	switch sub := args[1]; {
	case is(sub, "help"):
		b.early.help("CONFIG", "GET")
		return ""
	case is(sub, "set"), is(sub, "rewrite"), is(sub, "resetstat"):
		return errUnsupported("CONFIG "+strings.ToUpper(sub), "change Murmurate's configuration file")
	case !is(sub, "get"):
		return errSubcommand(args)
	case len(args) == 2:
		return errArity("config|get")
	}
	var found []string
	for _, setting := range settings {
		if slices.ContainsFunc(args[2:], func(pattern string) bool {
			matched, _ := path.Match(strings.ToLower(clip(pattern)), setting[0])
			return matched
		}) {
			found = append(found, setting[:]...)
		}
	}
	b.early.pairs(len(found) / 2)
	b.early.bulk(found...)
	return ""
}

// describeCommands handles COMMAND.
func describeCommands(b *batch, args []string) failure {
	w, all := &b.early, CommandNames()[1:]
	switch {
	case len(args) == 1, is(args[1], "info") && len(args) == 2:
		w.describe(all)
	case is(args[1], "info"):
		w.describe(args[2:])
	case is(args[1], "count"):
		w.integer(int64(len(all)))
	case is(args[1], "list") && len(args) == 2:
		w.array(len(all))
		w.bulk(all...)
	case is(args[1], "help"):
		w.help("COMMAND", "COUNT", "INFO", "LIST")
	default: // given an error for DOCS, redis-cli uses its built-in help
		return errSubcommand(args)
	}
	return ""
}

// describe writes each command's name, arity, flags and key positions, and four empty lists.
func (w *writer) describe(names []string) {
	w.array(len(names))
	for _, name := range names {
		cmd := lookup(name)
		if cmd == nil {
			w.null()
			continue
		}
		w.array(10)
		w.bulk(cmd.name)
		w.integer(int64(cmd.arity))
		firstKey := int64(1)
		switch {
		case cmd.flags&reads != 0:
			w.raw("*1\r\n+readonly\r\n")
		case cmd.flags&writes != 0:
			w.raw("*1\r\n+write\r\n")
		default:
			w.array(0)
			firstKey = 0
		}
		lastKey, step := firstKey, firstKey
		if cmd.flags&manyKeys != 0 {
			lastKey = -1
		}
		w.integer(firstKey)
		w.integer(lastKey)
		w.integer(step)
		w.raw("*0\r\n*0\r\n*0\r\n*0\r\n")
	}
}

func (w *writer) help(name string, subcommands ...string) {
	w.array(1)
	w.raw("+" + name + " supports " + strings.Join(subcommands, ", ") + ".\r\n")
}
