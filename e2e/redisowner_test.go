//go:build full

package e2e

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestRedisSingleOwnerDatabase(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const script = "return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[2])"
	s := setup{args: []string{"--redis", "127.0.0.1:0"}, env: []string{"MURMURATE_REDIS_SINGLE_OWNER_DATABASES=0,3"}}
	f := newFleet(t, 2, func(string) setup { return s })
	for i, c := range f.redisClients() {
		if sum, err := c.Eval(t.Context(), script, []string{"{a}", "b"}).Int(); sum != 2*(i+1) {
			t.Errorf("call %d gives %d, %v", i+1, sum, err)
		}
	}
	s.env = nil
	f.begin("differs")
	for _, n := range f.nodes {
		n.eventually("log the difference", func() bool { return strings.Contains(n.said(), "redis.single_owner_databases differs") })
	}
}
