//go:build full

package clients

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestRedisSingleOwnerDatabase(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const script = "return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[2])"
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 2, Args: []string{"--redis", "127.0.0.1:0"}, Each: func(s *harness.Setup) {
		if s.Name != "differs" {
			s.Env = []string{"MURMURATE_REDIS_SINGLE_OWNER_DATABASES=0,3"}
		}
	}})
	for i, c := range f.RedisClients() {
		if sum, err := c.Eval(t.Context(), script, []string{"{a}", "b"}).Int(); sum != 2*(i+1) {
			t.Errorf("call %d gives %d, %v", i+1, sum, err)
		}
	}
	f.Start("differs")
	for _, n := range f.Nodes {
		n.Eventually("log the difference", func() bool { return strings.Contains(n.Output(), "redis.single_owner_databases differs") })
	}
}
