package lua

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/redistest"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

var (
	seeds     = flag.Int("seeds", 2000, "how many random scripts to compare with Redis")
	firstSeed = flag.Int("seed", 1, "the first of them")
)

// oracle is a real Redis 8.8. As a Host, it forwards commands there.
type oracle struct {
	t       *testing.T
	clients map[bool]*redistest.Client // by whether they use RESP3
}

func startOracle(t *testing.T) *oracle {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("Redis converts numbers that are out of range differently on this platform")
	}
	address := redistest.Start(t)
	o := &oracle{t, map[bool]*redistest.Client{false: redistest.Dial(t, address), true: redistest.Dial(t, address)}}
	o.clients[true].Do("hello", "3")
	return o
}

func (o *oracle) Call(out *protocol.Writer, args []string) int {
	out.Raw(o.clients[out.RESP3].Do(args...))
	return 0
}

func (o *oracle) compare(name, source string, resp3 bool) {
	want := o.clients[resp3].Do("eval", source, "1", "key", "10", "text")
	out := protocol.Writer{RESP3: resp3}
	if s, failure := Compile(source); failure != "" {
		out.Fail(failure)
	} else {
		s.Run(&out, o, []string{"key"}, []string{"10", "text"}, false)
	}
	if string(out.Buf) != want {
		o.t.Errorf("%s: %s\n got %q\nwant %q", name, source, out.Buf, want)
	}
}

func TestExamplesMatchRedis(t *testing.T) {
	o := startOracle(t)
	for i, line := range strings.Split(string(testkit.Value(os.ReadFile("testdata/scripts.txt"))), "\n") {
		for _, resp3 := range []bool{false, true} {
			o.compare(fmt.Sprint("line ", i+1), strings.ReplaceAll(line, "¶", "\n"), resp3)
		}
	}
	var items strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&items, "%d,", i)
	}
	o.compare("many constants", "return {"+items.String()+"('x'):upper(), #ARGV < 999, unpack(ARGV)}", false)
}

func TestRandomScriptsMatchRedis(t *testing.T) {
	o := startOracle(t)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		o.compare(fmt.Sprint("seed ", seed), expand(rand.New(rand.NewPCG(uint64(seed), 0)), "<script>", 0), seed%2 == 1)
	}
}

// grammar has the alternatives for each symbol. The first one leads to no recursion.
var grammar = map[string]string{
	"script": `<locals> return <reply> | <locals> return <number> .. '' | <locals> return {<call>} | <locals> return {<call>} | ` +
		`<locals> return redis.call('echo', <number>) | <locals> return {<search>} | <locals> return <format> | ` +
		"<locals>\n<stmt>\n<stmt>\n<stmt>\nreturn {tostring(a), tostring(b), tostring(c), tostring(t.x), f()}",
	"locals": `local a, b, c, t, f = <small>, '<small>', nil, {4, 5}, function() end`,
	"stmt": `<var> = <logic> | <var>, <var> = <logic>, <logic> | <var>, <var>, <var> = unpack(t) | <var> = <var> <op> <small> | ` +
		`if <logic> then <stmt> elseif <logic> then <stmt> else <stmt> end | if <logic> then <stmt> end | local a, b = <logic> | ` +
		`for i = 1, <small> do <stmt> if <logic> then <stmt> break end end | for _, a in ipairs(t) do <stmt> <stmt> end | ` +
		`while <logic> do <stmt> break end | do local n = 0 repeat <stmt> n = n + 1 until n > 2 or <logic> end | ` +
		`f = function() return a, b end | pcall(function(b) <stmt> <stmt> error() end, a) | c = (function(a, ...) <stmt> return <logic>, ... end)(b, c)`,
	"var": `a | b | c | t.x`,
	"logic": `<var> | <var> | <small> | nil | true | false | not <logic> | <logic> and <logic> | <logic> or <logic> | ` +
		`(<logic> or <logic>) | (<logic> and <logic>) | (<logic> == <logic>) | (<var> ~= 1) | (#t <cmp> <small>) | f()`,
	"op":    `+ | - | * | / | %`,
	"cmp":   `< | <= | > | >= | == | ~=`,
	"small": `1 | 2 | 3 | 7 | -1 | -3 | 12`,
	"literal": `<small> | <float> | <float> | 0.1 | 0.5 | 2.5 | 1e14 | 1e15 | 123456789012345678 | 1e-5 | 1e100 | 0xff | 010 | 1798441049.123456 | ` +
		`9007199254740993 | 2^63 | 2^31 | (a - a) | '1e-05' | ' 0x1F ' | '010' | '.5' | '5.' | '-0' | ARGV[1]`,
	"number": `<literal> | <literal> | (<number> <op> <number>) | (- <literal>) | (<literal>) ^ <small> | math.floor(<number>) | math.ceil(<number>) | math.max(<number>, <number>)`,
	"text":   `'abc' | '' | 'a b' | '-X y' | '1e' | '0x' | '1_0' | '0b1' | '+1' | '1 2' | 'inf' | '1e999' | '0x.8p1' | 'z' | ARGV[2]`,
	"any":    `<small> | <small> | <text> | <text> | <var> | nil | true | t | {} | 2.7 | 0 | '16'`,
	"args":   `<any> | <any>, <any> | <any>, <any>, <any> | `,
	"reply": `<any> | <number> | {<reply>, <reply>} | {ok = <any>} | {err = <any>} | {double = <number>} | {map = {k = <reply>}} | ` +
		`<any> <op> <any> | <any> <cmp> <any> | <any> .. <any> .. <any> | #<any> | - <any> | <var>.y | <var>() | <var>:len()`,
	"call": `<function>(<args>) | <function>(<args>) | pcall(<function>, <any>) | tostring(tonumber(<text>)) | bit.<bit>(<number>, <small>) | ` +
		`struct.pack('<field><field>', <number>, <any>) | struct.unpack('<field><field><field>', '\2bc\0\255\254ghijklmnopq\0s') | ` +
		`struct.size('<field><field><field>') | table.concat({<number>, <any>}, <any>) | cjson.encode({<number>, <any>})`,
	"function": `tonumber | type | select | unpack | assert | rawget | rawequal | next | string.sub | string.byte | string.char | string.rep | ` +
		`string.upper | string.lower | string.reverse | string.len | string.find | string.gsub | table.concat | table.remove | table.maxn | table.getn | ` +
		`math.min | math.abs | math.fmod | math.modf | math.frexp | math.ldexp | math.sqrt | bit.<bit> | ` +
		`redis.error_reply | redis.status_reply | redis.sha1hex | redis.setresp | redis.set_repl | redis.log`,
	"bit":    `band | bor | bxor | bnot | lshift | rshift | arshift | rol | ror | bswap | tobit | tohex`,
	"field":  `b | B | h | >H | i | I3 | l | L | f | >d | x | c2 | c0 | s | !4 | ! | i9 | ?`,
	"format": `string.format('%<flag><flag><width><verb>%%', <number>)`,
	"flag":   ` |  | - | + | # | 0 | \032`,
	"width":  ` |  | 8 | .0 | .3 | 20.10 | .17`,
	"verb":   `d | i | u | o | x | X | e | E | f | g | G | s | q | y`,
	"search": `(<subject>):find(<pattern>, <small>) | string.match(<subject>, <pattern>) | string.gsub(<subject>, <pattern>, <with>) | ` +
		`(function() for x, y in string.gmatch(<subject>, <pattern>) do t[#t + 1] = {x, y} end return t end)()`,
	"subject": `'aab 12:(a(b))-B' | '' | 'a]^\0\200 b' | 12.5`,
	"pattern": `'<item>' | '<item><item>' | '<item><item><item>' | '^<item><item>'`,
	"item":    `<class> | <class>* | <class>+ | <class>- | <class>? | (<item>) | (<item><item>) | () | %1 | %b() | %f[%w] | $`,
	"class":   `a | b | . | . | %d | %a | %S | %p | %u | %x | %z | [a-c] | [^%s1] | []-] | %( | [ | % | ( | )`,
	"with":    `'x' | '%0%%' | '%1' | '%2' | 'x%' | {a = 1.5, b = true} | string.upper | '', <small>`,
}

var symbol = regexp.MustCompile(`<[a-z]+>`)

func expand(r *rand.Rand, text string, depth int) string {
	return symbol.ReplaceAllStringFunc(text, func(name string) string {
		if name == "<float>" {
			return strconv.FormatFloat(r.Float64()*math.Pow10(r.IntN(40)-15), 'g', 1+r.IntN(17), 64)
		}
		choices := strings.Split(grammar[strings.Trim(name, "<>")], " | ")
		if depth > 6 {
			choices = choices[:1]
		}
		return expand(r, choices[r.IntN(len(choices))], depth+1)
	})
}
