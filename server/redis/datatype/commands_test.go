package datatype

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

func lookup(name string) Command {
	return Commands[slices.IndexFunc(Commands, func(c Command) bool { return c.Name == name })]
}

func withKey(args []string) []string { return slices.Concat(args[:1], []string{"k"}, args[1:]) }

// key runs commands on a value. Their arguments leave out the key.
type key struct {
	keyspace.Value
	t     testing.TB
	resp3 bool
}

// do returns the reply to a command, and checks the contract of [Command].
func (k *key) do(args ...string) string {
	k.t.Helper()
	c := lookup(args[0])
	out := protocol.Writer{RESP3: k.resp3}
	before := k.Value
	fail := protocol.ErrArity(c.Name)
	if args := withKey(args); len(args) == c.Arity || (c.Arity < 0 && len(args) >= -c.Arity) {
		fail = c.Run(&k.Value, args, &out)
	}
	if ((fail != "" || !c.Writes) && k.Value != before) || (fail == "") == (len(out.Buf) == 0) {
		k.t.Fatalf("%.40q: error %q and reply %.99q; %.99q became %.99q", args, fail, out.Buf, before.Data, k.Data)
	}
	if fail != "" {
		out.Fail(fail)
	}
	return string(out.Buf)
}

var bulkHeader = regexp.MustCompile(`\$\d+\r\n`)

// run takes commands that are separated by semicolons, and returns their replies on one line.
func (k *key) run(commands string) string {
	k.t.Helper()
	var replies []string
	for command := range strings.SplitSeq(commands, ";") {
		reply := bulkHeader.ReplaceAllString(k.do(strings.Fields(command)...), "")
		replies = append(replies, strings.Join(strings.Fields(reply), " "))
	}
	return strings.Join(replies, "; ")
}

func TestReplies(t *testing.T) {
	for _, c := range [][2]string{
		{"append 1; append 2; incrbyfloat .5; strlen; getrange 1 -2", ":1; :2; 12.5; :4; 2."},
		{"incrbyfloat 0.1; incrbyfloat 0.2; incrbyfloat 1e999999999", "0.1; 0.3; -ERR value is not a valid float"},
		{"incrbyfloat 18446744073709551615; incrbyfloat 2", "18446744073709551615; 18446744073709551616"},
		{"hset b 1 a 2 b 3; hsetnx a 9; hincrby c -4; hgetall", ":2; :0; :-4; *6 b 3 a 2 c -4"},
		{"hmset a 1 b 2; hdel a a c; hmget a b; hincrbyfloat b .5; hlen", "+OK; :1; *2 $-1 2; 2.5; :1"},
		{"hset a 9223372036854775807; hincrby a 1", ":1; -ERR increment or decrement would overflow"},
		{"rpushx a; lpop 1; lpush a b c; ltrim 0 1; lindex -1; rpop 5", ":0; *-1; :3; +OK; b; *2 b c"},
		{"rpush a b a c a; lrem -2 a; lrange 0 -1", ":5; :2; *3 a b c"},
		{"rpush a b; lset -1 x; lset 9223372036854775807 y; lrange 0 -1", ":2; +OK; -ERR index out of range; *2 a x"},
		{"zadd 2 b 2 a 1 c; zadd gt ch 1 a 3 c; zrange 0 -1 withscores", ":3; :1; *6 a 2 b 2 c 3"},
		{"zadd 1 a 2 b 3 c; zcount (1 +inf; zrange 3 1 byscore rev limit 1 1; zremrangebyscore -inf (3; zrank c", ":3; :2; *1 b; :2; :0"},
		{"zadd 0 a 0 b 0 c; zrange (a [c bylex; zpopmax; zadd xx incr 1 c", ":3; *2 b c; *2 c 0; $-1"},
		{"sadd b a b; sadd a c; srem a a x; sismember a; sismember c; scard; smembers", ":2; :1; :1; :0; :1; :2; *2 b c"},
		{"zincrby inf a; zincrby -inf a", "inf; -ERR resulting score is not a number (NaN)"},
		{"zincrby 1e23 a; zincrby 5e18 b; zincrby .00001234 c; zincrby 1e-320 d", "99999999999999990000000; 5e+18; 1.234e-5; 1e-320"},
		{"lpush a; zcount x y; zcard", ":1; -ERR min or max is not a float; -" + string(protocol.ErrWrongType)},
	} {
		if got := (&key{t: t}).run(c[0]); got != c[1] {
			t.Errorf("%s\n got %s\nwant %s", c[0], got, c[1])
		}
	}
	for _, c := range [][2]string{
		{"hset a 1; hgetall; hget b", ":1; %1 a 1; _"},
		{"smembers; sadd a; smembers", "~0; :1; ~1 a"},
		{"zadd 1.5 a; zrange 0 0 withscores; zpopmin", ":1; *1 *2 a ,1.5; *2 a ,1.5"},
	} {
		if got := (&key{t: t, resp3: true}).run(c[0]); got != c[1] {
			t.Errorf("RESP3: %s\n got %s\nwant %s", c[0], got, c[1])
		}
	}
}

// These bytes are stored, and sent to other versions. Never change them.
func TestEncoding(t *testing.T) {
	for command, want := range map[string]keyspace.Value{
		"append -12":    {Kind: keyspace.Integer, Int: -12},
		"append 012":    {Kind: keyspace.String, Data: "012"},
		"lpush a bc":    {Kind: keyspace.List, Data: "\x08\x00\x00\x00\x0a\x00\x00\x00" + "bca"},
		"sadd bc a":     {Kind: 6, Data: "\x08\x00\x00\x00\x0a\x00\x00\x00" + "bca"},
		"hset b 10 a 2": {Kind: keyspace.Hash, Data: "\x10\x00\x00\x00\x11\x00\x00\x00\x13\x00\x00\x00\x14\x00\x00\x00" + "b10a2"},
		"zadd 1.5 x -2 y -0 z": {Kind: keyspace.SortedSet, Data: "\x0c\x00\x00\x00\x15\x00\x00\x00\x1e\x00\x00\x00" +
			"\x3f\xff\xff\xff\xff\xff\xff\xffy" + "\x80\x00\x00\x00\x00\x00\x00\x00z" + "\xbf\xf8\x00\x00\x00\x00\x00\x00x"},
	} {
		k := key{t: t}
		k.run(command)
		if k.Value != want {
			t.Errorf("%s: got %#v, want %#v", command, k.Value, want)
		}
	}
}

func TestLifeOfAValue(t *testing.T) {
	for _, c := range []struct{ create, keep, change, empty string }{
		{"hset a 1", "hset a 2 a 1; hincrby a 0; hdel b; hsetnx a 2", "hset b 1", "hdel a b"},
		{"lpush a", "ltrim 0 9; lrem 0 b; lpop 0", "lpush b", "ltrim 1 0"},
		{"zadd 1 a", "zadd 2 a 1 a; zrem b; zremrangebyscore 2 3", "zadd 2 a", "zpopmin"},
		{"sadd a", "sadd a; srem b", "sadd b", "srem a b"},
		{"append 1.5", "incrbyfloat 0", "incrbyfloat .5", ""},
	} {
		k := key{t: t}
		k.run(c.create)
		k.Expires = true
		k.End = 7
		data := unsafe.StringData(k.Data)
		k.run(c.keep)
		if unsafe.StringData(k.Data) != data {
			t.Errorf("%s copied the value", c.keep)
		}
		k.run(c.change)
		if !k.Expires || k.End != 7 {
			t.Errorf("%s changed the expiry", c.change)
		}
		if c.empty == "" {
			continue
		}
		k.run(c.empty)
		if k.Value != (keyspace.Value{}) {
			t.Errorf("%s left %+v", c.empty, k.Value)
		}
	}
}

func TestSizeLimits(t *testing.T) {
	for command, overhead := range map[string]int{"append ": 0, "lpush ": 4, "sadd ": 4, "hset a ": 9, "hsetnx a ": 9, "zadd 1 ": 12} {
		k := key{t: t}
		largest := command + strings.Repeat("x", keyspace.MaxValueBytes)
		if got := k.run(largest + "x"); !strings.Contains(got, "limit of 512 KiB") {
			t.Errorf("%swith a byte too many: %s", command, got)
		}
		if got := k.run(largest); k.Size() != keyspace.MaxValueBytes+overhead {
			t.Errorf("%sat the limit: %s", command, got)
		}
	}
	k := key{t: t}
	k.do("hset", "a", strings.Repeat("x", 500_000))
	if got := k.run("hmget" + strings.Repeat(" a", 4094)); got != "-"+string(errReplyTooLarge) {
		t.Errorf("HMGET of 2 GB: %.80s", got)
	}
}

func TestCollectionLimits(t *testing.T) {
	const offsetBytes = 4
	for item, most := range map[string]int{"x": keyspace.MaxEntries, strings.Repeat("x", 1024-offsetBytes): keyspace.MaxCollectionBytes / 1024} {
		k := key{t: t}
		k.do(append([]string{"rpush"}, slices.Repeat([]string{item}, most)...)...)
		got := k.run("lpush y; lrange 0 -1; lpop 999999; ltrim 1 -1; lpush y")
		want := fmt.Sprintf("-%s; -%s; -%[2]s; +OK; :%d", errCollectionTooLarge, ErrRangeTooLarge, most)
		if got != want {
			t.Errorf("got %.500s, want %s", got, want)
		}
	}
}

func TestDamagedData(t *testing.T) {
	g := newGenerator(1)
	for _, kind := range kinds[1:] {
		intact := key{t: t}
		for range testkit.Pick(t, 3000, 100_000) {
			intact.do(g.command(forms[kind]...)...)
			data := []byte(intact.Data)
			for range min(g.IntN(6), len(data)) {
				data[g.IntN(1+g.IntN(len(data)))] = byte(g.Uint32())
			}
			data = data[:len(data)-g.IntN(2)*g.IntN(len(data)+1)]
			damaged := key{t: t, Value: keyspace.Value{Kind: kind, Data: string(data)}}
			for range 3 {
				damaged.do(g.command(forms[kind]...)...)
			}
		}
	}
}

// numbered returns a command that repeats format with n timestamps, in a scattered order.
func numbered(name, format string, n int) string {
	command := []byte(name)
	for i := range int64(n) {
		command = fmt.Appendf(command, format, 1_700_000_000_000+i*7919%int64(n))
	}
	return string(command)
}

// prepare returns a function that runs a command on the same collection of n entries each time.
func prepare(t testing.TB, command string, n int) func() {
	k := key{t: t}
	k.run(map[byte]string{
		'h': numbered("hset", " %d 1", n), 'l': numbered("rpush", " %d", n), 'z': numbered("zadd", " %d %[1]d", n),
	}[command[0]])
	args := withKey(strings.Fields(command))
	start := k.Value
	run := lookup(args[0]).Run
	out := new(protocol.Writer)
	return func() {
		k.Value = start
		out.Buf = out.Buf[:0]
		if fail := run(&k.Value, args, out); fail != "" {
			t.Fatal(fail)
		}
	}
}

var typical = []struct {
	command     string
	allocations float64
}{
	{"hmget a b", 0}, {"hset a 1 b 2", 1}, {"hincrby a 1000", 2},
	{"lindex -1", 0}, {"lpush a", 1}, {"ltrim 0 -2", 1},
	{"zcount 0 1700000000005.5", 0}, {"zrange 0 0 withscores", 0},
	{"zadd 1800000000000 1800000000000", 1}, {"zremrangebyscore -inf 1700000000000", 1},
}

func TestAllocations(t *testing.T) {
	for _, c := range typical {
		if got := testing.AllocsPerRun(10, prepare(t, c.command, 100)); got > c.allocations {
			t.Errorf("%s: %v allocations, want at most %v", c.command, got, c.allocations)
		}
	}
}

func BenchmarkCommands(b *testing.B) {
	commands := []string{
		"hincrbyfloat a 0.1", "hincrbyfloat a 1e4900",
		numbered("zadd", " -%d %[1]d", 2047), numbered("hdel", " %d", 4094),
	}
	for _, c := range typical {
		commands = append(commands, c.command)
	}
	for _, command := range commands {
		for _, n := range []int{10, 10_000} {
			b.Run(fmt.Sprintf("%.21s/%d", command, n), func(b *testing.B) {
				run := prepare(b, command, n)
				b.ReportAllocs()
				for b.Loop() {
					run()
				}
			})
		}
	}
}
