//go:build full

package clients

import (
	"fmt"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// addCalls adds the calls from first to just before end to a sliding log.
func addCalls(t *testing.T, c *redis.Client, key string, first, end int64) {
	t.Helper()
	var calls []redis.Z
	for i := first; i < end; i++ {
		calls = append(calls, redis.Z{Score: float64(i), Member: fmt.Sprintf("%016d", i)})
	}
	for batch := range slices.Chunk(calls, 2000) {
		testkit.Must(t, c.ZAdd(t.Context(), key, batch...).Err())
	}
}

// mustHaveCalls checks that a log has exactly the first n calls.
func mustHaveCalls(t *testing.T, c *redis.Client, key string, n int) {
	t.Helper()
	rank, err := c.ZRank(t.Context(), key, fmt.Sprintf("%016d", n-1)).Result()
	count := c.ZCard(t.Context(), key).Val()
	if err != nil || rank != int64(n-1) || count != int64(n) {
		t.Fatalf("%s has %d of %d calls, and the last has rank %d (%v)", key, count, n, rank, err)
	}
}

func TestLargeRedisValueSurvivesARestart(t *testing.T) {
	t.Parallel()
	f := harness.StartCluster(t, harness.ClusterOptions{
		Size:  1,
		Disks: true,
		Args:  []string{"--redis", "127.0.0.1:0"},
		Env:   []string{"GOMEMLIMIT=230MiB"}, // as in the Helm chart
	})
	addCalls(t, f.RedisClients()[0], "log", 0, 250_000)
	f.Stop(f.Nodes[0])
	f.Start("n1")
	f.Agree()
	mustHaveCalls(t, f.RedisClients()[0], "log", 250_000)
}
