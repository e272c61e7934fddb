package redis

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/testcluster"
)

// exec returns the reply to a transaction. Each of commands ends in a semicolon.
func (p *peer) exec(commands string) string {
	p.t.Helper()
	text, n := pipeline("multi;" + commands + "exec")
	p.write(text)
	return p.replies(n)[n-1]
}

// numbered repeats text n times, with # replaced by 1, 2 and so on.
func numbered(text string, n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(strings.ReplaceAll(text, "#", fmt.Sprint(i+1)))
	}
	return b.String()
}

func TestPipelinesKeepTheOrderOfEachKey(t *testing.T) {
	bubble(t, Options{}, func(_ *testing.T, _ *Server, _ *pipes, p *peer) {
		p.expect("set k text", "+OK")
		p.expect("getset k 0;"+strings.Repeat("incr k;", 100)+"append k 0; incr k", "$text; "+numbered(":#; ", 100)+":4; :1001")
		run := "evalsha " + p.load(readThenWrite) + " 1 n"
		p.expect(strings.Repeat(strings.Repeat(run+" 0;", 18)+run+slow+"; incr n;", 3)+"get n", numbered(":#; ", 60)+"$60")
	})
}

func TestLongTransactionsWithValues(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, _ *Server, _ *pipes, p *peer) {
		run := "evalsha " + p.load(readThenWrite) + " 1 n 0;"
		for _, c := range [][2]string{
			{strings.Repeat("incr n;"+run, 500) + "script flush;", "*1001" + numbered(" :#", 1000) + " +OK"},
			{numbered("hincrby h# f #;", 1000), "*1000" + numbered(" :#", 1000)},
			{numbered("set {t}# x;", 4097) + "incr n;", "*4098" + strings.Repeat(" -"+string(errTooLarge), 4097) + " :1001"},
			{"exists {t}1;", "*1 :0"},
		} {
			if got := p.exec(c[0]); got != c[1] {
				t.Errorf("%.100s: got %.300s", c[0], got)
			}
		}
	})
}

func TestTransactionsWithValuesAreAtomicForEachTag(t *testing.T) {
	t.Parallel()
	text, n := pipeline("multi; incr {t}a;" + strings.Repeat("rpush {t}b x; get other;", 40) + "del {t}a {t}b; exec")
	var peers []*peer
	for _, address := range startCluster(t) {
		peers = append(peers, dial(t, address))
	}
	const rounds = 20
	for _, p := range peers {
		p.write(strings.Repeat(text, rounds))
	}
	for _, p := range peers {
		for range rounds {
			if got := p.replies(n)[n-1]; got != "*82 :1"+numbered(" :# nil", 40)+" :2" {
				t.Fatalf("another client's command came in between: %s", got)
			}
		}
	}
}

func TestLargeRepliesStayWithinTheBudget(t *testing.T) {
	const size, keys = 512 << 10, 40
	bubble(t, Options{}, func(t *testing.T, s *Server, l *pipes, p *peer) {
		fill := p.load(`return redis.call("SET", KEYS[1], string.rep("x", ARGV[1]))`)
		p.expect(numbered(fmt.Sprint("evalsha ", fill, " 1 k# ", size, ";"), keys)+"ping", strings.Repeat("+OK; ", keys)+"+PONG")
		held := func() int64 {
			synctest.Wait()
			return s.options.Budget.Usage()[1].Bytes
		}

		reader := l.dial(t)
		reader.write(numbered("get k#\nhincrby h f 1\necho #\n", keys) + "multi\nhget h f\nexec\nget k1\nget k2\nquit\n")
		for i := range keys {
			if bytes, reply := held(), reader.read(); bytes > 4*size || len(reply) != 1+size {
				t.Fatalf("%d bytes are held for the reply %.100s", bytes, reply)
			}
			reader.expectNext(fmt.Sprint(":", i+1), fmt.Sprint("$", i+1))
		}
		reader.expectNext("+OK", "+QUEUED", "*1 $40", "$xxx", "$xxx", "+OK", "EOF")

		if got := p.do("mget k1 k2 k1"); len(got) != 2+3*(2+size) {
			t.Errorf("MGET of 1.5 MiB: got %.200s", got)
		}
		p.expect("mget"+strings.Repeat(" k1", 1000), "-"+string(errReplyMemory))
		if got := p.exec("get k1; getdel k1;"); got != "*2"+strings.Repeat(" -"+string(errTooLarge), 2) {
			t.Errorf("1 MiB from one key: got %.200s", got)
		}
		if got := strings.Count(p.exec(numbered("getdel k#;", keys)), "-OOM"); got != keys-32 {
			t.Errorf("%d commands failed, want those after 16 MiB", got)
		}
		p.expect("exists"+numbered(" k#", keys), ":8")

		l.dial(t).write(strings.Repeat("get k40\n", 400)) // and never reads
		time.Sleep(time.Second)
		if bytes := held(); bytes > 20<<20 {
			t.Errorf("%d bytes are held for unread replies", bytes)
		}
	})
}

func TestAFullTableFailsOnlyTheCommandWithoutRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newPipes()
		serve(t, testnode.Start(t, murmurate.Options{MaxKeys: 4096}), l, Options{})
		p := l.dial(t)
		fill := p.load(`return redis.call("SET", KEYS[1], string.rep("x", 500))`)
		p.expect("hset {t}h f 1", ":1")
		p.do(numbered("evalsha "+fill+" 1 {t}#;", 1000) + "ping")
		p.write("hincrby {t}h f 1\nevalsha " + fill + " 1 {t}new\nhincrby {t}h f 1\n")
		p.expectNext(":2", "-OOM", ":3")
	})
}

func TestValuesLiveWhileTheyAreUsed(t *testing.T) {
	bubble(t, Options{MaxLife: time.Minute}, func(_ *testing.T, _ *Server, _ *pipes, p *peer) {
		p.expect("hset used f 1; set idle x ex 9999; persist idle; set long x ex 9999", ":1; +OK; :1; +OK")
		for range 3 {
			time.Sleep(50 * time.Second)
			p.expect("hget used f; ttl used", "$1; :-1")
		}
		p.expect("mget idle long", "*2 nil $x")
	})
}

func TestOwnerWithoutARunner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{})
		l := newPipes()
		newRunner := keyspace.NewRunner
		serve(t, c.Start("server", testcluster.NodeOptions{}).Node, l, Options{})
		keyspace.NewRunner = nil
		defer func() { keyspace.NewRunner = newRunner }()
		c.Start("embedded", testcluster.NodeOptions{})
		c.Await(patience, "the nodes agree", func() bool { return c.Agree() && c.Connected() })
		time.Sleep(10 * time.Second) // for the handoff
		p := l.dial(t)
		p.expect(numbered("incr n#;", 40)+"ping", strings.Repeat(":1; ", 40)+"+PONG")
		got := p.do(numbered("set k# x;", 40) + "ping")
		if stored, refused := strings.Count(got, "+OK"), strings.Count(got, "server/redis"); min(stored, refused) == 0 || stored+refused != 40 {
			t.Errorf("got %s", got)
		}
	})
}

// The copy shows the script's own write, so there the reply needs more room than the first attempt has.
func TestUnansweredScriptIsNotSentAgain(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		const keys = 30
		l := newPipes()
		serve(t, c.Node("n1").Node, l, Options{})
		p := l.dial(t)
		sha := p.load(`if redis.call("INCR", KEYS[1]) > 1 then return string.rep("x", 200000) end`)
		c.Slow("n3", 20*time.Millisecond)
		time.Sleep(2 * time.Second) // not so long that n3 hands off its keys
		text, n := pipeline(numbered("evalsha "+sha+" 1 k#;", keys) + "ping")
		p.write(text)
		c.CutOneWay([]string{"n3"}, []string{"n1"})
		time.Sleep(200 * time.Millisecond)
		c.Kill("n3")
		if got := strings.Join(p.replies(n), " "); !strings.Contains(got, "xxx") || strings.Contains(got, "-") {
			t.Fatalf("no script saw its own write, or one failed: %.300s", got)
		}
		time.Sleep(time.Second)
		if got := p.do("mget" + numbered(" k#", keys)); strings.Contains(got, "$2") {
			t.Errorf("a script was stored twice: %s", got)
		}
	})
}
