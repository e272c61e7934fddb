package redis

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/testcluster"
)

// logEpoch is the first time in a log, in µs.
const logEpoch int64 = 1_700_000_000_000_000

// fillLog puts the first n calls into a sorted set.
func (p *peer) fillLog(key string, n int) {
	const batch = 2000
	for from := 0; from < n; from += batch {
		args := []string{"zadd", key}
		for i := from; i < min(from+batch, n); i++ {
			at := fmt.Sprint(logEpoch + int64(i))
			args = append(args, at, at)
		}
		if got := p.call(args...); got[0] != ':' {
			p.t.Fatal(got)
		}
	}
}

// logCall returns the commands of call i to a sliding log.
func logCall(key string, i, limit int) string {
	return fmt.Sprintf("zremrangebyscore %[1]s 0 1; zcard %[1]s; zadd %[1]s %[2]d %[2]d; zrange %[1]s 0 0; zremrangebyrank %[1]s 0 %[3]d; pexpire %[1]s 3600000;",
		key, logEpoch+int64(i), -limit-1)
}

// Each node is stopped and killed in turn, so the log loses both its owner and its standby.
func TestLargeLogSurvivesHandoffsAndCrashes(t *testing.T) {
	t.Parallel()
	limit := testkit.Pick(t, 10_000, 250_000)
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		connect := func(name string) *peer {
			l := newPipes()
			serve(t, c.Node(name).Node, l, Options{})
			return l.dial(t)
		}
		connect("n1").fillLog("log", limit)
		time.Sleep(time.Second)
		calls := 0
		use := func(p *peer) {
			t.Helper()
			for range 30 {
				want := fmt.Sprintf("*6 :0 :%d :1 *1 $%d :1 :1", limit, logEpoch+int64(calls))
				if got := p.exec(logCall("log", limit+calls, limit)); got != want {
					t.Fatalf("call %d: got %s, want %s", calls, got, want)
				}
				calls++
				time.Sleep(time.Millisecond)
			}
		}
		crash := func(name string) {
			time.Sleep(51 * time.Millisecond) // a crash may lose the last 50 ms
			c.Kill(name)
		}
		for _, end := range []func(string){crash, c.Stop} {
			for i := range 3 {
				victim := fmt.Sprint("n", i+1)
				p := connect(fmt.Sprint("n", (i+1)%3+1))
				use(p)
				end(victim)
				time.Sleep(3 * time.Second)
				use(p)
				c.Restart(victim)
				c.Await(patience, "the nodes agree", func() bool { return c.Agree() && c.Connected() })
				time.Sleep(10 * time.Second) // for the handoff
			}
		}
	})
}

func TestBurstOnALargeLogIsNotBusy(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const limit, clients, calls = 10_000, 30, 40
	addresses := startCluster(t)
	dial(t, addresses[0]).fillLog("log", limit)
	var peers []*peer
	for i := range clients {
		p := dial(t, addresses[i%3])
		for j := range calls {
			text, _ := pipeline("multi;" + logCall("log", limit+j*clients+i, limit) + "exec")
			p.write(text)
		}
		peers = append(peers, p)
	}
	for _, p := range peers {
		for range calls {
			if got := p.replies(8)[7]; !strings.HasPrefix(got, "*6 :0 :10000 :1 ") {
				t.Fatal(got)
			}
		}
	}
}

func TestScriptsAndTransactionsOnALargeLog(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, _ *Server, _ *pipes, p *peer) {
		p.fillLog("log", 40_000)
		if got := p.exec("zadd log 1 new; zrange log 0 -1;"); got != "*2"+strings.Repeat(" -"+string(errTooLarge), 2) {
			t.Errorf("reading all of it: %.300s", got)
		}
		p.call("eval", `redis.call("ZADD", KEYS[1], 1, "new") string.rep("x", 2^28)`, "1", "log")
		p.expect("zscore log new; zcard log", "nil; :40000")

		// After so large a removal, ZADD has too much work for a quick run.
		trim := p.load(`return {redis.pcall("ZREMRANGEBYRANK", KEYS[1], 0, 19999), redis.pcall("ZADD", KEYS[1], 1, "new")}`)
		p.expect("evalsha "+trim+" 1 log; zcard log", "*2 :20000 :1; :20001")
		p.expect("set log text; get log", "+OK; $text")
	})
}

func TestSetsAreKeysLikeOthers(t *testing.T) {
	bubble(t, Options{}, func(_ *testing.T, _ *Server, _ *pipes, p *peer) {
		members := p.load(`redis.setresp(3) return redis.call("SMEMBERS", KEYS[1]).set.a and 7`)
		p.expect("sadd {t}s a b; expire {t}s 9; rename {t}s {t}k; type {t}k; ttl {t}k", ":2; :1; +OK; +set; :9")
		p.expect("evalsha "+members+" 1 {t}k; srem {t}k a b; exists {t}k", ":7; :2; :0")
	})
}

func TestRefusedWritesAreLoggedAndCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		l := newPipes()
		s := serve(t, testnode.Start(t, murmurate.Options{MaxKeys: 4096}), l, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		p := l.dial(t)
		hide := p.load(`redis.pcall("RPUSH", KEYS[1], string.rep("secret", ARGV[1])) return 1`)
		p.expect("evalsha "+hide+" 1 secret 100000", ":1")
		time.Sleep(11 * time.Second) // for the next log line
		p.expect("evalsha "+hide+" 1 secret 80000", "-"+string(errTableFull))
		if got := s.RefusedWrites(); got != 2 {
			t.Errorf("counted %d refused writes, want 2", got)
		}
		for text, want := range map[string]int{"could not store": 2, "512 KiB": 1, "OOM": 1, "secret": 0} {
			if strings.Count(log.String(), text) != want {
				t.Errorf("want %q %d times in %s", text, want, &log)
			}
		}
	})
}
