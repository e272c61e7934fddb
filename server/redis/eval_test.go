package redis

import (
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
)

const (
	fixedWindow = `
		local hits = redis.call("INCR", KEYS[1])
		if hits == 1 then redis.call("PEXPIRE", KEYS[1], ARGV[1]) end
		return {hits, redis.call("PTTL", KEYS[1])}`
	// readThenWrite loses counts unless it is atomic. ARGV[1] says how long it takes.
	readThenWrite = `
		local n = (redis.call("GET", KEYS[1]) or 0) + 1
		for i = 1, tonumber(ARGV[1]) do end
		redis.call("SET", KEYS[1], n)
		return n`
	// slow is too many steps for a quick run.
	slow = " 100000"
	// anyCommand runs the command in its arguments.
	anyCommand = `return redis.pcall(unpack(ARGV))`
)

func TestScripts(t *testing.T) {
	bubble(t, Options{SingleOwnerDatabases: []int{3}}, func(_ *testing.T, _ *Server, _ *pipes, p *peer) {
		sha := p.load(anyCommand)
		names := strings.NewReplacer("ANY", sha, "UPPER", strings.ToUpper(sha), "WINDOW", p.load(fixedWindow),
			"FAILS", p.load(`redis.call("INCR", KEYS[1]) return redis.error_reply("NO way")`),
			"NOWRITES", p.load("#!lua flags=no-writes\n"+anyCommand), "SHEBANG", p.load("#!lua\n"+anyCommand))
		for _, c := range [][2]string{
			{"evalsha WINDOW 1 w 900; incr w; evalsha WINDOW 1 w 5; get w", "*2 :1 :900; :2; *2 :3 :900; $3"},
			{"evalsha UPPER 0 ping; evalsha ANY 0 time; evalsha ANY 1 k time", "+PONG; *2 $946684800 $0; *2 $946684800 $0"},
			{"evalsha FAILS 1 f; get f", "-NO way; $1"},
			{"evalsha ANY 2 a b mset a 1 b 2", "-" + string(errCrossSlot)},
			{"evalsha ANY 1 {a}1 mset {a}1 1 {a}2 2; exists {a}1", "-" + string(errUndeclared) + "; :0"},
			{"select 3; evalsha ANY 2 a b mset a 1 b x; rename a c; mget a b c; select 0", "+OK; +OK; +OK; *3 nil $x $1; +OK"},
			{"evalsha ANY 0 murmurate.check p k", "-ERR This Redis command is not allowed from script: 'murmurate.check'"},
			{"evalsha ANY 1 t cl.throttle t 15 30 60", "*5 :0 :16 :15 :-1 :2"},
			{"evalsha NOWRITES 1 w incr w; evalsha_ro ANY 1 w get w", "-ERR Write commands are not allowed from read-only scripts.; $3"},
			{"evalsha_ro SHEBANG 0 ping", "-ERR Can not execute a script with write flag using *_ro command."},
			{"script exists ANY x; script flush; script exists ANY; evalsha ANY 0", "*2 :1 :0; +OK; *1 :0; -" + string(errNoScript)},
		} {
			p.expect(names.Replace(c[0]), c[1])
		}
	})
}

func TestStoppedScriptsLeaveNoWrites(t *testing.T) {
	for name, source := range map[string]string{
		"endless loop":   `while true do pcall(redis.call, "INCR", KEYS[1]) end`,
		"huge string":    `return #string.rep("x", 2^30)`,
		"slow pattern":   `return string.find(string.rep("a", 5000), "a-a-a-a-a-b")`,
		"deep recursion": `local function f() return 1 + f() end return f()`,
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, Options{}, func(_ *testing.T, _ *Server, _ *pipes, p *peer) {
				run := "evalsha " + p.load(`redis.call("SET", KEYS[1], 100) `+source) + " 1 k"
				text, _ := pipeline("incr k;" + run + "; incr k; multi; incr k;" + run + "; incr k; exec")
				p.write(text)
				p.expectNext(":1", "-ERR", ":2", "+OK", "+QUEUED", "+QUEUED", "+QUEUED", "*3 :3 -ERR")
				p.expect("get k", "$4")
			})
		})
	}
}

func TestOnlySlowScriptsWaitForASlowOne(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, s *Server, l *pipes, p *peer) {
		run := "evalsha " + p.load(readThenWrite)
		waiting := l.dial(t)
		began := time.Now()
		s.runner().turn <- struct{}{}
		waiting.write(run + " 1 k" + slow + "\nincr k\n")
		synctest.Wait()
		// The flush makes the owner ask for the source, and compile it.
		p.expect("incr k; hset h f 1;"+run+" 1 other 0; script flush", ":1; :1; :1; +OK")
		if took := time.Since(began); took > 0 {
			t.Errorf("other commands waited for %v", took)
		}
		waiting.expectNext("-BUSY", ":2")
		<-s.runner().turn
		p.expect("evalsha "+p.load(readThenWrite)+" 1 k"+slow, ":3")
	})
}

func TestScriptsAndIncrementsAreExactAcrossNodes(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	run := "evalsha " + dial(t, nodes[0]).load(readThenWrite) + " 1 k 0"
	const clients, rounds = 6, 50
	var seen sync.Map
	var running sync.WaitGroup
	for i := range clients {
		p := dial(t, nodes[i%len(nodes)])
		running.Go(func() {
			last := 0
			for range rounds {
				for reply := range strings.SplitSeq(p.do("incr k;"+run+"; incr k;"+run), "; ") {
					n, _ := strconv.Atoi(reply[1:])
					if _, twice := seen.Swap(n, true); twice || n <= last {
						t.Errorf("got %s after %d; another client got it too: %t", reply, last, twice)
						return
					}
					last = n
				}
			}
		})
	}
	running.Wait()
	dial(t, nodes[1]).expect("get k", fmt.Sprint("$", clients*rounds*4))
}

func TestLongScriptsReachEveryOwner(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t)
	a := dial(t, nodes[0])
	b := dial(t, nodes[1])
	source := `return redis.call("INCRBY", KEYS[1], #"` + strings.Repeat("x", 200<<10) + `")`
	sha := a.load(source)
	for i := range 12 {
		key := fmt.Sprint("k", i)
		b.expect("evalsha "+sha+" 1 "+key, ":204800")
		if got := b.call("eval", source+" -- never loaded", "1", key); got != ":409600" {
			t.Errorf("EVAL: got %s", got)
		}
	}
}

func TestHiddenErrorsAreLoggedAndCounted(t *testing.T) {
	var log strings.Builder
	bubble(t, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}, func(t *testing.T, s *Server, _ *pipes, p *peer) {
		p.do("client maint_notifications on; command docs; cluster nodes")
		if log.Len() > 0 {
			t.Errorf("a handshake logged %s", &log)
		}
		p.do("dump secret; DUMP secret; json.get secret; secret:1; rename secret secret2")
		p.call("eval", `for i = 1, 50 do redis.pcall("PUBLISH", "secret") end pcall(redis.call, "GET", "secret")`, "1", "k")
		p.call("eval", `string.rep("secret", 2^28)`, "0")
		want := map[string]int64{"cluster": 1, "dump": 2, "json.get": 1, "unknown": 1, "publish": 1}
		if got := s.Unsupported(); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		for text, n := range map[string]int{"command=dump": 1, "command=publish": 1, "CROSSSLOT": 1, "not in KEYS": 1, "stopped": 1, "MiB of memory": 1, "returned an error": 1, "secret": 0} {
			if strings.Count(log.String(), text) != n {
				t.Errorf("want %q %d times in:\n%s", text, n, &log)
			}
		}
		for i := range 200 {
			p.do(fmt.Sprintf("q%c%c", 'a'+i/26, 'a'+i%26))
		}
		p.do("xadd")
		if got := s.Unsupported(); len(got) > 40 || got["xadd"] != 1 {
			t.Errorf("after 200 made-up names, got %v", got)
		}
	})
}

func TestProgramsAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &decisions{seen: map[string]int{}}
		l := newPipes()
		serve(t, testnode.Start(t, murmurate.Options{Observer: d}), l, Options{})
		p := l.dial(t)
		run := "evalsha " + p.load(anyCommand) + " 1 k "
		p.do(run + "incr k;" + run + "hlen k; increx k ubound 1; increx k byfloat .5; get k")
		want := map[string]int{
			"redis:script allowed": 1, "redis:script " + string(outcomeOf(true, false)): 1,
			"redis:counter denied": 1, "denied by increx": 1, "redis:counter allowed": 1,
		}
		if !maps.Equal(d.seen, want) {
			t.Errorf("got %v\nwant %v", d.seen, want)
		}
	})
}
