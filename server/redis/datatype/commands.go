package datatype

import (
	"fmt"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// Command is a command on one key.
type Command struct {
	// Name is in lower case.
	Name string
	// Arity counts the arguments, including the name. -n means at least n. The caller checks it.
	Arity int
	// Writes is set if the command can change the value.
	Writes bool
	// Run writes one reply, or fails and changes neither v nor out. args[0] is the name and args[1]
	// the key. Run keeps no reference to args. A collection that it empties becomes the zero Value.
	Run handler
}

type handler = func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure

const reads, writes = false, true

// Commands lists the commands of this package.
var Commands = []Command{
	{"append", 3, writes, appendText},
	{"getrange", 4, reads, getrange},
	{"incrbyfloat", 3, writes, incrbyfloat},
	{"strlen", 2, reads, strlen},

	{"hdel", -3, writes, removeNamed(keyspace.Hash)},
	{"hexists", 3, reads, contains(keyspace.Hash)},
	{"hget", 3, reads, hget},
	{"hgetall", 2, reads, hgetall},
	{"hincrby", 4, writes, hincrby},
	{"hincrbyfloat", 4, writes, hincrbyfloat},
	{"hkeys", 2, reads, hashColumn(0)},
	{"hlen", 2, reads, length(keyspace.Hash)},
	{"hmget", -3, reads, hmget},
	{"hmset", -4, writes, hmset},
	{"hset", -4, writes, hset},
	{"hsetnx", 4, writes, hsetnx},
	{"hvals", 2, reads, hashColumn(1)},

	{"lindex", 3, reads, lindex},
	{"llen", 2, reads, length(keyspace.List)},
	{"lpop", -2, writes, pop(forward)},
	{"lpush", -3, writes, push(forward)},
	{"lpushx", -3, writes, ifExists(push(forward))},
	{"lrange", 4, reads, lrange},
	{"lrem", 4, writes, lrem},
	{"lset", 4, writes, lset},
	{"ltrim", 4, writes, ltrim},
	{"rpop", -2, writes, pop(backward)},
	{"rpush", -3, writes, push(backward)},
	{"rpushx", -3, writes, ifExists(push(backward))},

	{"sadd", -3, writes, sadd},
	{"scard", 2, reads, length(keyspace.Set)},
	{"sismember", 3, reads, contains(keyspace.Set)},
	{"smembers", 2, reads, smembers},
	{"srem", -3, writes, removeNamed(keyspace.Set)},

	{"zadd", -4, writes, zadd(addOptions{})},
	{"zcard", 2, reads, length(keyspace.SortedSet)},
	{"zcount", 4, reads, zcount},
	{"zincrby", 4, writes, zadd(addOptions{incr: true})},
	{"zpopmax", -2, writes, zpop(backward)},
	{"zpopmin", -2, writes, zpop(forward)},
	{"zrange", -4, reads, zrange(rangeOptions{general: true})},
	{"zrangebyscore", -4, reads, zrange(rangeOptions{by: byScore})},
	{"zrank", -3, reads, zrank(forward)},
	{"zrem", -3, writes, removeNamed(keyspace.SortedSet)},
	{"zremrangebyrank", 4, writes, zremrange(byRank)},
	{"zremrangebyscore", 4, writes, zremrange(byScore)},
	{"zrevrange", -4, reads, zrange(rangeOptions{direction: backward})},
	{"zrevrangebyscore", -4, reads, zrange(rangeOptions{by: byScore, direction: backward})},
	{"zrevrank", -3, reads, zrank(backward)},
	{"zscore", 3, reads, zscore},
}

const (
	// ErrFloat is the error for text that is not a number.
	ErrFloat protocol.Failure = "ERR value is not a valid float"

	errDamaged protocol.Failure = "ERR the stored value is damaged; delete the key"
)

var (
	errTooLarge      = protocol.Failure(fmt.Sprintf("ERR the value would exceed the limit of %d KiB; store less in one key", keyspace.MaxValueBytes>>10))
	errReplyTooLarge = protocol.Failure(fmt.Sprintf("ERR the reply would exceed the limit of %d KiB; ask for fewer fields", keyspace.MaxReplyBytes>>10))

	errCollectionTooLarge = protocol.Failure(fmt.Sprintf(
		"ERR the value would exceed the limit of %d entries or %d MiB; store less in one key", keyspace.MaxEntries, keyspace.MaxCollectionBytes>>20))

	// ErrRangeTooLarge is the error of a command that would return too much of a collection.
	ErrRangeTooLarge = protocol.Failure(fmt.Sprintf("ERR the reply would exceed the limit of %d KiB; read the value in parts", keyspace.MaxReplyBytes>>10))
)

// IsRefusedWrite reports whether f means that a value would have become too large.
func IsRefusedWrite(f protocol.Failure) bool { return f == errTooLarge || f == errCollectionTooLarge }

// Work estimates the bytes that a command scans or copies to find or edit elements of v. name is in lower case.
func Work(v *keyspace.Value, name string, args []string) int {
	if name == "lrem" {
		return v.Size()
	}
	return v.Work(max(len(args)-2, 1))
}

func errArity(args []string) protocol.Failure { return protocol.ErrArity(strings.ToLower(args[0])) }

// length returns HLEN, LLEN, SCARD or ZCARD.
func length(kind keyspace.Kind) handler {
	return func(v *keyspace.Value, _ []string, out *protocol.Writer) protocol.Failure {
		var s sequence
		if fail := s.open(v, kind); fail != "" {
			return fail
		}
		out.Integer(int64(s.Len() / s.width()))
		return ""
	}
}

// contains returns HEXISTS or SISMEMBER.
func contains(kind keyspace.Kind) handler {
	return func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
		var s sequence
		if fail := s.open(v, kind); fail != "" {
			return fail
		}
		out.Flag(s.Find(args[2]) >= 0)
		return ""
	}
}

// removeNamed returns HDEL, SREM or ZREM.
func removeNamed(kind keyspace.Kind) handler {
	return func(v *keyspace.Value, args []string, out *protocol.Writer) protocol.Failure {
		var s sequence
		if fail := s.open(v, kind); fail != "" {
			return fail
		}
		matches := s.findAll(make([]match, 0, few), args[2:], 1)
		edits := slices.Grow(make([]edit, 0, few), len(matches))
		for i, m := range matches {
			if m.first == i && m.at >= 0 {
				edits = append(edits, remove(span{m.at, m.at + s.width()}))
			}
		}
		if fail := s.store(v, edits...); fail != "" {
			return fail
		}
		out.Integer(int64(len(edits)))
		return ""
	}
}
