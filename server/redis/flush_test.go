package redis

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/testcluster"
)

func TestFlushOnThreeNodes(t *testing.T) {
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		listeners := serveAll(t, c)
		p := listeners[0].dial(t)
		for _, database := range []string{"0", "1", "15"} {
			p.do("select " + database + numbered("; incr n#; hset h# a 1", 30))
			p.do("zadd large" + numbered(" # member#", 1000))
		}
		exists := "exists large" + numbered(" n# h#", 30)
		counts := "select 0;" + exists + "; select 1;" + exists + "; select 15;" + exists

		listeners[1].dial(t).expect("flushdb", "+OK")
		p.expect(counts, "+OK; :0; +OK; :61; +OK; :61")

		// The replicas have lost the flushed keys, and know the databases of the others.
		time.Sleep(time.Second)
		c.Kill("n3")
		p.expect("flushdb", "+OK")
		p.expect(counts, "+OK; :0; +OK; :61; +OK; :0")
		p.expect("flushall", "+OK")
		p.expect(counts, "+OK; :0; +OK; :0; +OK; :0")

		c.Cut([]string{"n1"}, []string{"n2"})
		p.expect("flushall", "-"+string(errPartlyFlushed))
	})
}

func TestFlushNeedsATokenAndSparesOtherCounters(t *testing.T) {
	const token = "a-check-token-that-is-long-enough"
	bubble(t, Options{Tokens: access.ShortForms(nil, []string{token})}, func(t *testing.T, s *Server, l *pipes, p *peer) {
		countForEnvoy := func() int64 {
			add := []decide.Command{{Key: s.options.Engine.Key(decide.NamespaceOf("envoy"), "k"), CounterOp: keyspace.CounterOp{Kind: keyspace.OpAdd, Value: 1}}}
			s.options.Engine.Count(t.Context(), limiter.OriginEnvoy, new(decide.Pass), add)
			return add[0].Result.Value
		}
		countForEnvoy()
		p.do("auth " + token + "; murmurate.check default k 40; incr k")
		policy := p.do("murmurate.check default k 0")

		l.dial(t).expect("flushdb; flushall", "-NOAUTH Authentication required.; -NOAUTH Authentication required.")
		p.expect("incr k; flushall; incr k", ":2; +OK; :1")
		p.expect("murmurate.check default k 0", policy)
		if n := countForEnvoy(); n != 2 {
			t.Errorf("Envoy's counter is %d, want 2", n)
		}
	})
}
