//go:build full

package clients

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

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// redisFleet starts three nodes with a Redis listener.
func redisFleet(t *testing.T) *harness.Cluster {
	t.Helper()
	return harness.StartCluster(t, harness.ClusterOptions{
		Size: 3,
		Args: []string{"--redis", "127.0.0.1:0"},
		Env:  []string{fmt.Sprint("MURMURATE_LIMITER_MAX_KEYS=", harness.RedisMaxKeys)},
	})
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
	s.Args = append(s.Args, "--redis", "127.0.0.1:0")
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Args: s.Args, Env: s.Env})
	askEnvoy := countThroughEnvoy(t, f)

	clients := f.RedisClients()
	began := time.Now()
	var admitted atomic.Int64
	harness.InParallel(calls, 48, func(i int) {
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

	front := &service{nodes: slices.Clone(f.Nodes)}
	balanced := harness.NewRedisClient(t, &redis.Options{Dialer: front.dial})
	keys := harness.NumberedKeys(30)
	sent := make([]atomic.Int64, len(keys))
	stop := harness.SendAtRate(t, 500, func(i int) (err error) {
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
	f.Roll(func(n *harness.Node) {
		front.add(n)
		askEnvoy()
	})
	stop()

	clients = f.RedisClients()
	for i, key := range keys {
		if got, err := clients[i%3].Get(ctx, key).Int64(); err != nil || got != sent[i].Load() {
			t.Errorf("%s is %d (%v) after %d calls", key, got, err, sent[i].Load())
		}
	}
	for _, client := range clients {
		if got, err := client.Get(ctx, "login").Int(); err != nil || got != calls {
			t.Errorf("after the restart the count is %d (%v), want %d", got, err, calls)
		}
		harness.ExpiresAnHourAfter(t, client, "login", began, counted)
	}
}

// Counters and their expiries survive a killed owner once they have reached its standby.
func TestRedisCountsSurviveKilledOwner(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	ctx := t.Context()
	f := redisFleet(t)
	clients := f.RedisClients()
	keys := harness.NumberedKeys(60)
	began := time.Now()
	for i, key := range keys {
		if err := clients[i%3].Do(ctx, "INCREX", key, "BYINT", i+1, "EX", 3600).Err(); err != nil {
			t.Fatal(err)
		}
	}
	counted := time.Now()
	testkit.Eventually(t, "a replica of every counter", func() bool {
		return countersIn(f.Nodes[0], "replicas")+countersIn(f.Nodes[1], "replicas")+countersIn(f.Nodes[2], "replicas") == len(keys)
	})
	killed := f.Nodes[2]
	if countersIn(killed, "owned") == 0 {
		t.Fatalf("%s owns none of the keys", killed.Name)
	}
	killed.Signal(syscall.SIGKILL)
	killed.Wait()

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
		harness.ExpiresAnHourAfter(t, clients[i%2], key, began, counted)
	}
}

// countersIn returns how many counters one of the node's tables holds.
func countersIn(n *harness.Node, table string) int {
	n.T.Helper()
	found := regexp.MustCompile(`murmurate_table_fill_ratio\{table="` + table + `"\} (\S+)`).FindSubmatch(n.Get("/metrics"))
	if found == nil {
		n.T.Fatalf("%s reports no table %s", n.Name, table)
	}
	ratio, _ := strconv.ParseFloat(string(found[1]), 64)
	return int(math.Round(ratio * harness.RedisMaxKeys))
}

// service is a TCP load balancer without health checks. It gives each connection to the next
// running node that accepts it, even one that is stopping.
type service struct {
	mu    sync.Mutex
	nodes []*harness.Node
}

func (s *service) add(n *harness.Node) {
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
		case <-n.Done: // another test may have its port by now
			continue
		default:
		}
		if conn, err := new(net.Dialer).DialContext(ctx, network, n.Address("redis")); err == nil {
			s.nodes = append(s.nodes, n)
			return conn, nil
		}
	}
	return nil, errors.New("no node accepts connections")
}
