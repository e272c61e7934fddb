//go:build full

package upgrade

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// TestDeployRedisUpgrade requires that Redis keys which nobody uses keep their values and expiries
// through an upgrade and a rollback.
func TestDeployRedisUpgrade(t *testing.T) {
	harness.Deployment(t)
	old := harness.BuildCommit(t, harness.LastRelease)
	for name, restartAll := range map[string]func(*redisUpgrade){
		"handed_off":  func(u *redisUpgrade) { u.Roll(func(*harness.Node) { u.Agree() }) },
		"in_snapshot": (*redisUpgrade).stopAndStart,
	} {
		t.Run(name, func(t *testing.T) {
			u := newRedisUpgrade(t, old)
			check := u.leaveIdle()
			for _, binary := range []string{harness.Program(t), old} {
				u.binary = binary
				restartAll(u)
				check()
			}
		})
	}
}

// redisUpgrade is a cluster with Redis listeners whose nodes change their binary.
type redisUpgrade struct {
	*harness.Cluster
	binary string // of the nodes that start from now on
}

func newRedisUpgrade(t *testing.T, old string) *redisUpgrade {
	u := &redisUpgrade{binary: old}
	u.Cluster = harness.StartCluster(t, harness.ClusterOptions{
		Size: 3, Disks: true,
		Args: []string{"--redis", "127.0.0.1:0"},
		Each: func(s *harness.Setup) { s.Program = u.binary },
	})
	return u
}

// stopAndStart stops the nodes in turn, so that the last one saves all keys. That one then starts first.
func (u *redisUpgrade) stopAndStart() {
	stopped := slices.Clone(u.Nodes)
	for _, n := range stopped {
		u.Stop(n)
	}
	for _, n := range slices.Backward(stopped) {
		u.Start(n.Name)
	}
	u.Agree()
}

// leaveIdle creates pairs of counters with one tag. It returns a function that checks their values,
// as a script sees them, and their expiries.
func (u *redisUpgrade) leaveIdle() (check func()) {
	const pairs = 30
	ctx := u.T.Context()
	clients := u.RedisClients()
	began := time.Now()
	keys := func(i int) []string { return []string{fmt.Sprintf("{%d}:hour", i), fmt.Sprintf("total:{%d}", i)} }
	for i := range pairs {
		c := clients[i%len(clients)]
		testkit.Must(u.T, c.Set(ctx, keys(i)[0], i, time.Hour).Err(), c.IncrBy(ctx, keys(i)[1], 1000).Err())
	}
	created := time.Now()
	return func() {
		clients := u.RedisClients()
		for i := range pairs {
			c := clients[i%len(clients)]
			sum, err := c.Eval(ctx, "return redis.call('GET', KEYS[1]) + redis.call('GET', KEYS[2])", keys(i)).Int()
			if ttl := c.TTL(ctx, keys(i)[1]).Val(); err != nil || sum != 1000+i || ttl != -1 {
				u.T.Fatalf("%s add up to %d (%v), want %d; the second has TTL %d", keys(i), sum, err, 1000+i, ttl)
			}
			harness.ExpiresAnHourAfter(u.T, c, keys(i)[0], began, created)
		}
	}
}
