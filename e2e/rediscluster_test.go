//go:build full

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/murmurate/murmurate/internal/testkit"
)

// redisMaxKeys turns a table's fill ratio into a number of counters.
const redisMaxKeys = 100_000

// redisFleet starts three nodes with a Redis listener.
func redisFleet(t *testing.T) *fleet {
	t.Helper()
	return newFleet(t, 3, alike(setup{
		args: []string{"--redis", "127.0.0.1:0"},
		env:  []string{fmt.Sprint("MURMURATE_LIMITER_MAX_KEYS=", redisMaxKeys)},
	}))
}

// redisClients returns one client for each node.
func (f *fleet) redisClients() (clients []*redis.Client) {
	for _, n := range f.nodes {
		clients = append(clients, newRedisClient(f.t, &redis.Options{Addr: n.address("redis")}))
	}
	return clients
}

// The classic pattern admits exactly 100 of 1,000 parallel calls through three nodes. Then every
// node restarts under load. Every answered call counts once, although go-redis repeats a command or
// pipeline whose connection breaks. The first key keeps its count and its expiry.
// The counts of Envoy's API survive the same restarts.
func TestRedisAndEnvoyCountExactlyAcrossRollingRestart(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const calls, limit = 1000, 100
	ctx := t.Context()
	s := envoySetup(t)
	s.args = append(s.args, "--redis", "127.0.0.1:0")
	f := newFleet(t, 3, alike(s))
	askEnvoy := countThroughEnvoy(t, f)

	clients := f.redisClients()
	began := time.Now()
	var admitted atomic.Int64
	inParallel(calls, 48, func(i int) {
		if count, err := classic(ctx, clients[i%3], "login"); err != nil {
			t.Error(err)
		} else if count <= limit {
			admitted.Add(1)
		}
	})
	if admitted.Load() != limit {
		t.Errorf("admitted %d of %d calls, want %d", admitted.Load(), calls, limit)
	}
	counted := time.Now()

	front := &service{nodes: slices.Clone(f.nodes)}
	balanced := newRedisClient(t, &redis.Options{Dialer: front.dial})
	keys := numbered(30)
	sent := make([]atomic.Int64, len(keys))
	stop := sendAtRate(t, 500, func(i int) (err error) {
		key := keys[i%len(keys)]
		sent[i%len(keys)].Add(1)
		both := func(p redis.Pipeliner) error {
			p.Incr(ctx, key)
			p.ExpireNX(ctx, key, time.Hour)
			return nil
		}
		switch i / len(keys) % 3 {
		case 0:
			_, err = classic(ctx, balanced, key)
		case 1:
			_, err = balanced.Pipelined(ctx, both)
		default:
			// go-redis does not repeat a transaction that it sent just as the node closed the
			// connection. The node must not have counted it.
			if _, err = balanced.TxPipelined(ctx, both); errors.Is(err, io.EOF) {
				sent[i%len(keys)].Add(-1)
				return nil
			}
		}
		return err
	})
	f.roll(func(n *node) {
		front.add(n)
		askEnvoy()
	})
	stop()

	clients = f.redisClients()
	for i, key := range keys {
		if got, err := clients[i%3].Get(ctx, key).Int64(); err != nil || got != sent[i].Load() {
			t.Errorf("%s is %d (%v) after %d calls", key, got, err, sent[i].Load())
		}
	}
	for _, client := range clients {
		if got, err := client.Get(ctx, "login").Int(); err != nil || got != calls {
			t.Errorf("after the restart the count is %d (%v), want %d", got, err, calls)
		}
		expiresAnHourAfter(t, client, "login", began, counted)
	}
}

// Counters and their expiries survive a killed owner once they have reached its standby.
func TestRedisCountsSurviveKilledOwner(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	ctx := t.Context()
	f := redisFleet(t)
	clients := f.redisClients()
	keys := numbered(60)
	began := time.Now()
	for i, key := range keys {
		if err := clients[i%3].Do(ctx, "INCREX", key, "BYINT", i+1, "EX", 3600).Err(); err != nil {
			t.Fatal(err)
		}
	}
	counted := time.Now()
	testkit.Eventually(t, "a replica of every counter", func() bool {
		return f.nodes[0].counters("replicas")+f.nodes[1].counters("replicas")+f.nodes[2].counters("replicas") == len(keys)
	})
	killed := f.nodes[2]
	if killed.counters("owned") == 0 {
		t.Fatalf("%s owns none of the keys", killed.name)
	}
	killed.signal(syscall.SIGKILL)
	killed.end()

	// The second call comes before the failover, so it waits, or a survivor counts it locally and reconciles.
	for i, key := range keys {
		if _, err := classic(ctx, clients[i%2], key); err != nil {
			t.Fatal(err)
		}
	}
	for i, key := range keys {
		for _, client := range clients[:2] {
			testkit.Eventually(t, fmt.Sprintf("%s to be %d", key, i+2), func() bool { return client.Get(ctx, key).Val() == strconv.Itoa(i+2) })
		}
		expiresAnHourAfter(t, clients[i%2], key, began, counted)
	}
}

// expiresAnHourAfter checks that key has the expiry that it was given between from and to.
func expiresAnHourAfter(t *testing.T, client *redis.Client, key string, from, to time.Time) {
	t.Helper()
	const tolerance = 100 * time.Millisecond
	most := time.Hour - time.Since(to) + tolerance
	ttl, err := client.PTTL(t.Context(), key).Result()
	if least := time.Hour - time.Since(from) - tolerance; err != nil || ttl < least || ttl > most {
		t.Errorf("%s expires in %v (%v), want %v to %v", key, ttl, err, least, most)
	}
}

// counters returns how many counters one of the node's tables holds.
func (n *node) counters(table string) int {
	n.t.Helper()
	found := regexp.MustCompile(`murmurate_table_fill_ratio\{table="` + table + `"\} (\S+)`).FindSubmatch(n.get("/metrics"))
	if found == nil {
		n.t.Fatalf("%s reports no table %s", n.name, table)
	}
	ratio, _ := strconv.ParseFloat(string(found[1]), 64)
	return int(math.Round(ratio * redisMaxKeys))
}

// service is a TCP load balancer without health checks. It gives each connection to the next
// running node that accepts it, even one that is stopping.
type service struct {
	mu    sync.Mutex
	nodes []*node
}

func (s *service) add(n *node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes = append(s.nodes, n)
}

func (s *service) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.nodes) > 0 {
		n := s.nodes[0]
		s.nodes = s.nodes[1:]
		select {
		case <-n.done: // another test may have its port by now
			continue
		default:
		}
		if conn, err := new(net.Dialer).DialContext(ctx, network, n.address("redis")); err == nil {
			s.nodes = append(s.nodes, n)
			return conn, nil
		}
	}
	return nil, errors.New("no node accepts connections")
}
