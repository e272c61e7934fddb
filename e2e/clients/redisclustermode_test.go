//go:build full

package clients

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// Stock clients work in cluster mode, on three nodes.
func TestRedisClusterClients(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	f := redisFleet(t)

	// INCR a, INCRBY b 5, INCR a in a script and in a transaction, GET a, and EXISTS b after FLUSHALL.
	const want = "1 5 2 3 3 0"
	for name, client := range map[string]redisClient{
		"go-redis":   goRedisCluster,
		"ioredis":    nodeScript("cluster.mjs"),
		"node-redis": nodeScript("cluster.mjs"),
		"redis-py":   pythonScript("cluster.py"),
	} {
		t.Run(name, func(t *testing.T) {
			replies := client(t, f.Nodes[0].Address("redis"), name+":", "")
			if got := strings.Join(strings.Fields(replies), " "); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}

	t.Run("watch", func(t *testing.T) {
		var clients []*redis.ClusterClient
		for _, n := range f.Nodes {
			clients = append(clients, newClusterClient(t, n.Address("redis")))
		}
		var admitted atomic.Int64
		harness.InParallel(150, 15, func(i int) {
			if ok, err := admitWatching(t.Context(), clients[i%3], "watched", 50); err != nil {
				t.Error(err)
			} else if ok {
				admitted.Add(1)
			}
		})
		if admitted.Load() != 50 {
			t.Errorf("admitted %d, want 50", admitted.Load())
		}
	})
}

func newClusterClient(t *testing.T, addr string) *redis.ClusterClient {
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{addr}, ReadOnly: true})
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func goRedisCluster(t *testing.T, addr, prefix, _ string) string {
	ctx := t.Context()
	client := newClusterClient(t, addr)
	a := prefix + "a"
	b := prefix + "b"
	testkit.Must(t, client.ClusterShards(ctx).Err(), client.ClusterSlots(ctx).Err()) //nolint:staticcheck // clients still send it
	script := redis.NewScript("return server.call('INCR', KEYS[1])")
	replies := fmt.Sprintln(client.Incr(ctx, a).Val(), client.IncrBy(ctx, b, 5).Val(), script.Run(ctx, client, []string{a}).Val())

	transaction := client.TxPipeline()
	count := transaction.Incr(ctx, a)
	_, err := transaction.Exec(ctx)
	replies += fmt.Sprintln(count.Val(), client.Get(ctx, a).Val())
	testkit.Must(t, err, client.FlushAll(ctx).Err())
	return replies + fmt.Sprintln(testkit.Value(client.Exists(ctx, b).Result()))
}

// admitWatching reads a count and writes the next one, unless it has reached limit.
func admitWatching(ctx context.Context, client *redis.ClusterClient, key string, limit int) (admitted bool, err error) {
	attempt := func(tx *redis.Tx) error {
		count, err := tx.Get(ctx, key).Int()
		if err != nil && !errors.Is(err, redis.Nil) {
			return err
		}
		admitted = count < limit
		if admitted {
			_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, key, count+1, 0).Err() })
		}
		return err
	}
	for {
		if err := client.Watch(ctx, attempt, key); !errors.Is(err, redis.TxFailedErr) {
			return admitted, err
		}
	}
}
