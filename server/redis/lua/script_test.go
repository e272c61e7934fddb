package lua

import (
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// cannedHost answers each command with a fixed reply.
type cannedHost struct{}

func (cannedHost) Call(out *protocol.Writer, args []string) (bytesScanned int) {
	switch args[0] {
	case "TIME":
		out.Array(2)
		out.Bulk("1798441049", "123456")
	case "GET":
		out.Bulk("98441049.25")
	case "SET":
		out.OK()
	case "ZCOUNT":
		out.Integer(1)
		return keyspace.MaxValueBytes
	case "PANIC":
		panic("broken host")
	default:
		out.Integer(500)
	}
	return 0
}

var testKeys, testArgs = []string{"key"}, []string{"100", "100", "60", "1"}

func mustCompile(t testing.TB, source string) *Script {
	t.Helper()
	s, failure := Compile(source)
	if failure != "" {
		t.Fatal(failure)
	}
	return s
}

func evaluate(t testing.TB, s *Script, quick bool) (string, Outcome) {
	const earlier = "+earlier\r\n"
	out := protocol.Writer{Buf: []byte(earlier)}
	outcome := s.Run(&out, cannedHost{}, testKeys, testArgs, quick)
	reply, ok := strings.CutPrefix(string(out.Buf), earlier)
	if !ok {
		t.Error("the run changed an earlier reply")
	}
	return reply, outcome
}

const fixedWindow = `
local length, renew = tonumber(ARGV[1]), ARGV[2] == "1"
local left = redis.call("PTTL", KEYS[1])
if left <= 0 or renew then
	redis.call("SET", KEYS[1], 1, "PX", length)
	return {1, length}
end
return {redis.call("INCR", KEYS[1]), left}`

const cellRate = `
redis.replicate_commands()
local key, capacity, count, seconds, units = KEYS[1], ARGV[1], ARGV[2], ARGV[3], tonumber(ARGV[4])
local clock = redis.call("TIME")
local at = (clock[1] - 1700000000) + clock[2] / 1e6
local spacing = seconds / count
local full = math.max(tonumber(redis.call("GET", key) or at), at) + spacing * units
local spare = (at - (full - spacing * capacity)) / spacing
if spare < 0 then
	return {0, 0, tostring(-spare * spacing), tostring(full - at)}
end
redis.call("SET", key, full, "EX", math.ceil(full - at))
return {units, spare, tostring(-1), tostring(full - at)}`

func BenchmarkRun(b *testing.B) {
	for name, source := range map[string]string{"empty": "", "fixed window": fixedWindow, "cell rate": cellRate} {
		b.Run(name, func(b *testing.B) {
			s := mustCompile(b, source)
			out := new(protocol.Writer)
			b.ReportAllocs()
			for b.Loop() {
				out.Buf = out.Buf[:0]
				s.Run(out, cannedHost{}, testKeys, testArgs, true)
			}
		})
	}
}

func TestQuickRunCoversRateLimiters(t *testing.T) {
	for source, want := range map[string]string{fixedWindow: "*2\r\n:500\r\n:500\r\n", cellRate: "*4\r\n:1\r\n:98\r\n$2\r\n-1\r\n"} {
		s := mustCompile(t, "local function f() "+source+" end for i = 1, 20 do f() end return f()")
		if got, outcome := evaluate(t, s, true); outcome != Finished || !strings.HasPrefix(got, want) {
			t.Errorf("got %q and outcome %d, want %q", got, outcome, want)
		}
	}
}

func TestSlowScriptNeedsFullRun(t *testing.T) {
	s := mustCompile(t, "local n = 0 for i = 1, 1e5 do n = n + i end return n")
	if got, outcome := evaluate(t, s, true); outcome != TooSlow || got != "" {
		t.Errorf("quick run: %q, outcome %d", got, outcome)
	}
	if got, outcome := evaluate(t, s, false); outcome != Finished || got != ":5000050000\r\n" {
		t.Errorf("full run: %q, outcome %d", got, outcome)
	}
}

func TestScriptProperties(t *testing.T) {
	s := mustCompile(t, "return 1")
	if s.SHA() != "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" || s.Source() != "return 1" || s.ReadOnly() || s.Size() <= 0 {
		t.Errorf("got %+v", s)
	}
	if !mustCompile(t, "#!lua flags=allow-stale,no-writes\n").ReadOnly() {
		t.Error("no-writes was ignored")
	}
}

func TestAbsentLibrariesAreNamed(t *testing.T) {
	for name := range strings.FieldsSeq("io os debug package require dofile loadfile load loadstring setfenv getfenv print coroutine cmsgpack string.dump") {
		got, _ := evaluate(t, mustCompile(t, name+"()"), true)
		if got[0] != '-' || !strings.Contains(got, "'"+strings.TrimPrefix(name, "string.")+"'") {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestRunsAreIsolated(t *testing.T) {
	const visitAll = `
		local seen = {}
		local function walk(t)
			if type(t) ~= 'table' or seen[t] then return end
			seen[t] = true
			for _, v in pairs(t) do walk(v) end
			visit(t)
		end
		walk{_G, getmetatable(''), KEYS, ARGV}`
	change := mustCompile(t, `
		local function visit(t)
			pcall(function() t.mark = 1 end)
			pcall(rawset, t, 'mark', 1)
			pcall(table.insert, t, 'mark')
			pcall(setmetatable, t, {})
		end`+visitAll+` redis.setresp(3) math.randomseed(1) return false`)
	check := mustCompile(t, `
		local function visit(t)
			assert(not rawget(t, 'mark') and rawget(t, #t) ~= 'mark' and not getmetatable(t))
		end`+visitAll+`
		local first = math.random() .. math.random()
		math.randomseed(1)
		return first == math.random() .. math.random()`)
	var group sync.WaitGroup
	for range 4 {
		group.Go(func() {
			for range 20 {
				changed, _ := evaluate(t, change, false)
				if checked, _ := evaluate(t, check, false); changed != ":0\r\n" || checked != "$-1\r\n" {
					t.Errorf("got %q, then %q", changed, checked)
				}
			}
		})
	}
	group.Wait()
}

func FuzzScript(f *testing.F) {
	for line := range strings.Lines(string(testkit.Value(os.ReadFile("testdata/scripts.txt")))) {
		f.Add(strings.ReplaceAll(line, "¶", "\n"))
	}
	f.Fuzz(func(t *testing.T, source string) {
		s, failure := Compile(source)
		reply := string(failure)
		if s != nil {
			reply, _ = evaluate(t, s, true)
		}
		if strings.Contains(reply, "runtime error") || strings.Contains(reply, "interface conversion") {
			t.Error(reply)
		}
	})
}
