package lua

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func TestRunLimits(t *testing.T) {
	const (
		steps, memory = "4000000 steps", "32 MiB of memory"
		long          = "local s, z = ('a'):rep(1e6), ('a'):rep(1e6) "
		list          = "local t = {} for i = 1, 7000 do t[i] = -i end "
		often         = "for i = 1, 1e4 do " // too few instructions to reach a limit on their own
	)
	for _, c := range []struct{ name, source, want string }{
		{"loop", "while true do end", steps},
		{"arithmetic", "local n = 0 while true do n = n * 1.5 % 7 + 1 end", steps},
		{"tail calls", "local function f() return f() end f()", steps},
		{"caught errors", "while true do pcall(error, 'x') end", steps},
		{"error handler", "xpcall(error, function() while true do end end)", steps},
		{"pattern", "('a'):rep(50):find(('a*'):rep(20) .. 'b')", steps},
		{"balance", "('('):rep(1e5):find('%b()')", steps},
		{"plain search", long + "string.find(s .. s, s .. 'b', 1, true)", steps},
		{"compare", long + often + "local _ = s <= z end", steps},
		{"equal", long + often + "local _ = s == z end", steps},
		{"hash", long + often + "local _ = math[s] end", steps},
		{"sha1", long + often + "redis.sha1hex(s) end", steps},
		{"tonumber", long + often + "tonumber(s) end", steps},
		{"tiny numbers", often + "tonumber('4.9e-324') end", steps},
		{"huge numbers", often + "string.format('%.99f', 1e308) end", steps},
		{"sort", list + often + "table.sort(t) end", steps},
		{"insert", "table.insert({}, -1e9, 1)", steps},
		{"unpack", list + often + "unpack(t) end", steps},
		{"varargs", list + "local function f(...) " + often + "type(...) end end f(unpack(t))", steps},
		{"deleted keys", list + "for i = 1, #t do t[i] = nil end " + often + "next(t) end", steps},
		{"commands", often + "redis.call('ZCOUNT') end", steps},
		{"upvalues", "local f while true do local g = f f = function() return g end end", steps},
		{"closures", "while true do local f = function() end end", memory},
		{"doubling", "local s = 'a' while true do s = s .. s end", memory},
		{"rep", "('abc'):rep(1e12)", memory},
		{"format", long + often + "string.format('%s%q', s, s) end", memory},
		{"gsub", long + "s:gsub('.', s)", memory},
		{"concat", long + list + "table.concat(t, s)", memory},
		{"pack", long + often + "struct.pack('s', s) end", memory},
		{"json", long + "for i = 1, 50 do s = {s, s} end cjson.encode(s)", memory},
		{"arguments", long + often + "redis.call('SET', 'k', s) end", memory},
		{"tables", "local t while true do t = {t} end", memory},
		{"entries", "local t = {} for i = 6e7, 7e7 do t[i] = i end", memory},
		{"recursion", "local function f() f() end f()", "1000 nested calls"},
		{"metamethods", "return setmetatable({}, {__index = function(t) return t.x end}).x", "1000 nested calls"},
		{"pcall", "local function f() pcall(f) end f()", "32 nested protected calls"},
		{"stack", list + "local function f(...) f(...) end f(unpack(t))", "32768 values on the stack"},
		{"long pattern", "('a'):find(('b?'):rep(1e5))", "1000 repetitions"},
		{"long reply", long + "return s", "768 KiB in a reply"},
		{"wide reply", "local t = {} for i = 1, 50 do t = {t, t} end return t", "768 KiB in a reply"},
		{"cyclic reply", "local t = {} t.map = {t} return t", "1000 nested tables"},
		{"panic", "redis.call('PANIC')", "internal error: broken host"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := mustCompile(t, "return {pcall(function() "+c.source+" end)}")
			if got, outcome := evaluate(t, s, true); outcome == Finished || (outcome == TooSlow && got != "") {
				t.Errorf("quick run: %.200q, outcome %d", got, outcome)
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			if got, outcome := evaluate(t, s, false); outcome != Stopped || got[0] != '-' || !strings.Contains(got, c.want) {
				t.Errorf("got %.200q and outcome %d, want %q", got, outcome, c.want)
			}
			runtime.ReadMemStats(&after)
			if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 2*maxMemory {
				t.Errorf("allocated %d MiB", allocated>>20)
			}
			if got, _ := evaluate(t, mustCompile(t, "return select('#', pcall(type, 1))"), true); got != ":2\r\n" {
				t.Errorf("the next script got %q", got)
			}
		})
	}
}

func TestCompileErrors(t *testing.T) {
	var constants strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&constants, "type(%d) ", i)
	}
	for _, c := range []struct{ source, want string }{
		{strings.Repeat(" ", 600_000), "limit of 524288 bytes"},
		{strings.Repeat("(", 400_000), "limit of 32768 tokens"},
		{"return " + strings.Repeat("{", 10_000) + strings.Repeat("}", 10_000), "limit of 500 syntax levels"},
		{"return 1" + strings.Repeat("+1", 10_000), "limit of 500 syntax levels"},
		{strings.Repeat("do ", 10_000) + strings.Repeat("end ", 10_000), "limit of 500 syntax levels"},
		{strings.Repeat("type(function() end) ", 2000), "limit of 1000 functions"},
		{constants.String(), "limit of 2000 different constants"},
		{strings.Repeat("local a ", 300), "too many local variables"},
		{"return 'a'" + strings.Repeat(".. 'a'", 10_000), "register overflow"},
		{"\nreturn 1 1", "user_script:2: syntax error near '1'"},
		{"\nif", "user_script:2: syntax error near '<eof>'"},
		{"\nbreak", "user_script:2: no loop to break"},
		{"return 1ex", "malformed number near '1ex'"},
		{"::a:: goto a", "no goto"},
		{"\x1bLua", "Invalid token"},
	} {
		t.Run(c.want, func(t *testing.T) {
			if s, failure := Compile(c.source); s != nil || !strings.Contains(string(failure), c.want) {
				t.Errorf("got %q", failure)
			}
		})
	}
}
