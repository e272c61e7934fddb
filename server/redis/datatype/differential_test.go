package datatype

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/redistest"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

var seeds = flag.Int("seeds", 10, "how many random sequences a full run compares with Redis")

// forms has the arguments of each kind's commands. Upper-case words stand for random text, a|b is
// a choice, and a form that ends in ... repeats the given number of arguments.
var forms = map[keyspace.Kind][]string{
	keyspace.String: {"append NAME", "getrange INT INT", "incrbyfloat FLOAT", "incrbyfloat INT", "strlen"},
	keyspace.Hash: {
		"hset|hmset NAME NAME|INT|FLOAT 2...", "hsetnx NAME INT", "hdel|hmget NAME 1...", "hget|hexists NAME",
		"hgetall|hkeys|hvals|hlen", "hincrby NAME INT", "hincrbyfloat NAME FLOAT",
	},
	keyspace.List: {
		"lpush|rpush NAME 1...", "lpushx|rpushx NAME 1...", "lpop|rpop|llen", "lpop|rpop|lindex INT",
		"lrange|ltrim INT INT", "lrem INT NAME",
		"lset -9|-2|-1|0|1|5|x NAME", // Redis wraps an index beyond 32 bits; TestReplies has that case
	},
	keyspace.Set: {"sadd|sadd|srem NAME 1...", "sismember NAME", "scard|smembers"},
	keyspace.SortedSet: {
		"zadd FLOAT NAME 2...", "zadd ADD FLOAT NAME 2...", "zadd ADD ADD FLOAT NAME 2...", "zincrby FLOAT NAME",
		"zcard|zpopmin|zpopmax", "zpopmin|zpopmax INT", "zrem NAME 1...", "zscore|zrank|zrevrank NAME",
		"zrank|zrevrank NAME withscore", "zcount|zremrangebyscore BOUND BOUND", "zremrangebyrank INT INT",
		"zrange|zrevrange INT INT RANGE RANGE", "zrange BOUND BOUND byscore RANGE RANGE",
		"zrangebyscore|zrevrangebyscore BOUND BOUND RANGE RANGE",
	},
}

var kinds = []keyspace.Kind{keyspace.String, keyspace.Hash, keyspace.List, keyspace.SortedSet, keyspace.Set}

var oddNumbers = []string{
	"", " ", " 1", "1 ", "+1", "+-1", "01", "-0", "0.0e99999999999", ".5", "5.", ".", "1e", "1E+2", "1_0", "0x_1", "1\x00", "x",
	"0x10", "-0X1.eP-1", "0x", "0x1p99999999999", "inf", "-inf", "+Infinity", "infin", "nan", "1e23", "5e18", "-1e-18",
	"1e308", "1e400", "1e-320", "1e-400", "1.1e4932", "1.2e4932", "2e-4951", "1e-4951", "1e99999999999", "1e-99999999999",
	"9223372036854775807", "-9223372036854775808", "9223372036854775808", "4611686018427387904", "18446744073709551617",
	"0." + strings.Repeat("3", 5117), "0." + strings.Repeat("3", 5118),
}

type generator struct{ *rand.Rand }

func newGenerator(seed int) generator { return generator{rand.New(rand.NewPCG(uint64(seed), 0))} }

func (g generator) pick(list ...string) string { return list[g.IntN(len(list))] }

func (g generator) word(word string) string {
	word = g.pick(strings.Split(word, "|")...)
	if (word == "INT" || word == "FLOAT") && g.IntN(12) == 0 {
		return g.pick(oddNumbers...)
	}
	switch word {
	case "INT":
		return strconv.Itoa(g.IntN(14) - 5)
	case "FLOAT":
		return fmt.Sprint(g.IntN(8)-3, g.pick("", "", "", ".1"))
	case "NAME":
		return g.pick("", "a", "b", "1", "\x00\xff\r\n") + g.pick("", "a", "0")
	case "WIDE":
		return strconv.Itoa(g.IntN(800) - 400)
	case "LONG":
		n := g.IntN(450)
		return fmt.Sprint(n, strings.Repeat("x", n%90))
	case "BOUND":
		return g.pick("", "(") + g.word("FLOAT|FLOAT|-inf|+inf")
	case "LEX":
		return g.pick("-", "+", g.word("[|(|-|")+g.word("|a"), "["+g.word("NAME"), "("+g.word("NAME"))
	case "ADD":
		return g.word("nx|XX|gt|lt|ch|incr")
	}
	return word
}

func (g generator) expand(form string) (args []string) {
	words := strings.Fields(form)
	for i, word := range words {
		switch {
		case word == "RANGE":
			args = append(args, g.expand(g.pick("", "", "WITHSCORES", "rev|rev|byscore", "limit INT INT"))...)
		case strings.HasSuffix(word, "..."):
			for range g.IntN(2) * g.IntN(2*few) {
				args = append(args, g.expand(strings.Join(words[i-int(word[0]-'0'):i], " "))...)
			}
		default:
			args = append(args, g.word(word))
		}
	}
	return args
}

// command returns a command of one of the forms, without its key. A few are malformed.
func (g generator) command(forms ...string) []string {
	args := g.expand(g.pick(forms...))
	switch g.IntN(30) {
	case 0:
		return args[:max(len(args)-1, 1)]
	case 1:
		return append(args, "nonsense")
	}
	return args
}

// twin is the same key here and in Redis.
type twin struct {
	key
	generator
	redis *redistest.Client
}

func (k *twin) compare(args ...string) {
	k.t.Helper()
	if strings.HasSuffix(args[0], "float") && runtime.GOARCH != "amd64" {
		return // this Redis has another long double
	}
	before := k.Value
	got := k.do(args...)
	want := k.redis.Do(withKey(args)...)
	if args[0] == "smembers" { // whose order is unspecified
		got = sortBulks(got)
		want = sortBulks(want)
	}
	if got != want {
		k.t.Fatalf("%.40q on %.200q:\n       got %.400q\nRedis says %.400q", args, Text(&before), got, want)
	}
}

func sortBulks(reply string) string {
	parts := strings.Split(reply, "$")
	slices.Sort(parts[1:])
	return strings.Join(parts, "$")
}

func (k *twin) clear() {
	k.Value = keyspace.Value{}
	k.redis.Do("del", "k")
}

func eachSeed(t *testing.T, test func(*twin)) {
	address := redistest.Start(t)
	for seed := range testkit.Pick(t, 2, *seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			k := &twin{key{t: t, resp3: seed%2 == 1}, newGenerator(seed), redistest.Dial(t, address)}
			k.redis.Do("hello", strconv.Itoa(2+seed%2))
			// Redis keeps the order of fields only in small hashes.
			k.redis.Do("config", "set", "hash-max-listpack-value", "10000", "hash-max-listpack-entries", "10000")
			k.clear()
			test(k)
		})
	}
}

// contents has the command that reads all of a value.
var contents = map[keyspace.Kind]string{
	keyspace.Missing: "llen", keyspace.Integer: "getrange 0 -1", keyspace.String: "getrange 0 -1",
	keyspace.Hash: "hgetall", keyspace.List: "lrange 0 -1", keyspace.SortedSet: "zrange 0 -1 withscores",
	keyspace.Set: "smembers",
}

func TestSameRepliesAsRedis(t *testing.T) {
	eachSeed(t, func(k *twin) {
		for _, kind := range slices.Repeat(kinds, 5) {
			k.clear()
			for range 8 * len(forms[kind]) {
				if k.Kind != keyspace.Missing && k.IntN(5) == 0 {
					k.compare(k.command(forms[kinds[k.IntN(len(kinds))]]...)...)
				}
				before := k.Value
				k.compare(k.command(forms[kind]...)...)
				if k.Value != before {
					k.compare(strings.Fields(contents[k.Kind])...)
				}
			}
		}
		k.clear()
		for range 100 {
			k.compare(k.command("zadd 0 NAME", "zrange LEX LEX bylex RANGE", "zrange LEX LEX RANGE bylex RANGE")...)
		}
	})
}

func TestLargeCollectionsGiveTheSameRepliesAsRedis(t *testing.T) {
	fill := map[keyspace.Kind][2]string{
		keyspace.Hash: {"hset", " LONG WIDE"}, keyspace.List: {"rpush", " LONG"},
		keyspace.Set: {"sadd", " LONG"}, keyspace.SortedSet: {"zadd", " WIDE|1 LONG"},
	}
	widen := strings.NewReplacer("NAME", "LONG", "INT", "INT|WIDE", "FLOAT", "FLOAT|WIDE", "BOUND", "BOUND|WIDE")
	eachSeed(t, func(k *twin) {
		for _, kind := range kinds[1:] {
			k.clear()
			for i := range 200 {
				if k.Tree == nil {
					k.compare(k.expand(fill[kind][0] + strings.Repeat(fill[kind][1], 600))...)
				}
				k.compare(k.command(widen.Replace(k.pick(forms[kind]...)))...)
				if i%10 == 9 {
					k.compare(strings.Fields(contents[kind])...)
				}
			}
		}
	})
}

// double returns a number of any size, a power of two, a short decimal or a timestamp.
func (g generator) double() string {
	return g.pick(
		fmt.Sprint(math.Float64frombits(g.Uint64N(0x7ff<<52))),
		fmt.Sprint(-math.Ldexp(1, g.IntN(2098)-1074)),
		fmt.Sprint(g.Int64()>>g.IntN(63), "e", g.IntN(50)-25),
		fmt.Sprint((1+g.Float64())*math.Pow10(3*g.IntN(7))),
	)
}

func TestSameNumbersAsRedis(t *testing.T) {
	eachSeed(t, func(k *twin) {
		for range 200 {
			args := []string{"zadd"}
			for i := range 10 {
				args = append(args, k.double(), strconv.Itoa(i))
			}
			k.compare(args...)
			k.compare("zpopmin", "10")
			k.compare("incrbyfloat", k.double())
			k.compare("incrbyfloat", k.double())
			k.clear()
		}
		for _, number := range oddNumbers {
			for _, args := range [][]string{{"incrbyfloat", number}, {"zincrby", number, "a"}} {
				k.compare(args...)
				k.compare(args...)
				k.compare("zcount", number, number)
				k.clear()
			}
		}
	})
}
