//go:build full

package harness

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// NewRedisClient returns a client that is closed when the test ends.
func NewRedisClient(t *testing.T, options *redis.Options) *redis.Client {
	client := redis.NewClient(options)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// RedisMaxKeys turns a table's fill ratio into a number of counters.
const RedisMaxKeys = 100_000

// RedisClients returns one client for each node.
func (f *Cluster) RedisClients() (clients []*redis.Client) {
	for _, n := range f.Nodes {
		clients = append(clients, NewRedisClient(f.T, &redis.Options{Addr: n.Address("redis")}))
	}
	return clients
}

// ExpiresAnHourAfter checks that key has the expiry that it was given between from and to.
func ExpiresAnHourAfter(t *testing.T, client *redis.Client, key string, from, to time.Time) {
	t.Helper()
	const tolerance = 100 * time.Millisecond
	most := time.Hour - time.Since(to) + tolerance
	ttl, err := client.PTTL(t.Context(), key).Result()
	if least := time.Hour - time.Since(from) - tolerance; err != nil || ttl < least || ttl > most {
		t.Errorf("%s expires in %v (%v), want %v to %v", key, ttl, err, least, most)
	}
}
