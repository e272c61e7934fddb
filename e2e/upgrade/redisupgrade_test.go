//go:build full

package upgrade

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// TestDeployRedisUpgrade starts on the data of release 0.2, which knows no hash tags.
func TestDeployRedisUpgrade(t *testing.T) {
	harness.Deployment(t)
	testTaggedCountersInSnapshot(newRedisUpgrade(t, harness.BuildCommit(t, harness.SecondRelease), true))
}

// TestLongRedisUpgrade goes from release 0.2 through 0.4, 0.5 and 0.6, one node at a time.
func TestLongRedisUpgrade(t *testing.T) {
	harness.Long(t)
	testTaggedCountersRoll(newRedisUpgrade(t, harness.BuildCommit(t, harness.SecondRelease), false))
}

// redisUpgrade is a cluster that starts with an earlier release.
type redisUpgrade struct {
	*harness.Cluster
	binary string // of the nodes that start from now on
}

func newRedisUpgrade(t *testing.T, old string, disks bool) *redisUpgrade {
	u := &redisUpgrade{binary: old}
	u.Cluster = harness.StartCluster(t, harness.ClusterOptions{
		Size:  3,
		Disks: disks,
		Args:  []string{"--redis", "127.0.0.1:0"},
		Env:   []string{fmt.Sprint("MURMURATE_LIMITER_MAX_KEYS=", harness.RedisMaxKeys)},
		Each: func(s *harness.Setup) {
			s.Program = u.binary
			if u.binary == old {
				s.Env = append(s.Env, oldDeadline)
			}
		},
	})
	u.binary = harness.Program(t)
	return u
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

// Busy counters are used through old and new nodes. Idle ones are first used after three further rounds
// of restarts, when no node that has met the old release is left.
func testTaggedCountersRoll(u *redisUpgrade) {
	ctx := u.T.Context()
	checkIdle := u.leaveIdle()
	var busy [31]struct {
		sync.Mutex
		count int
	}
	key := func(i int) string { return fmt.Sprintf("busy:{%d}", i%len(busy)) }
	var restarts []string // the binary of each
	for _, commit := range []string{harness.FourthRelease, harness.FifthRelease, harness.LastRelease} {
		restarts = append(restarts, slices.Repeat([]string{harness.BuildCommit(u.T, commit)}, len(u.Nodes))...)
	}
	restarts = append(restarts, slices.Repeat([]string{harness.Program(u.T)}, len(u.Nodes))...)
	for _, binary := range restarts {
		u.binary = binary
		leaving := u.Nodes[0]
		staying := u.RedisClients()[1:]
		stop := harness.SendAtRate(u.T, 300, func(i int) error {
			b := &busy[i%len(busy)]
			b.Lock()
			defer b.Unlock()
			b.count++
			return staying[i%2].Incr(ctx, key(i)).Err()
		})
		u.Stop(leaving)
		u.Start(leaving.Name)
		u.Agree()
		stop()
		for n, c := range u.RedisClients() {
			for i := range busy {
				if got, err := c.Get(ctx, key(i)).Int(); got != busy[i].count {
					u.T.Fatalf("after %s restarted, %s at %s is %d (%v), want %d", leaving.Name, key(i), u.Nodes[n].Name, got, err, busy[i].count)
				}
			}
		}
	}
	checkIdle()
}

// The second start reads a snapshot of the new release, in which the counters have not moved yet.
func testTaggedCountersInSnapshot(u *redisUpgrade) {
	check := u.leaveIdle()
	for range 2 {
		stopped := slices.Clone(u.Nodes)
		for _, n := range stopped {
			u.Stop(n)
		}
		for _, n := range slices.Backward(stopped) {
			u.Start(n.Name)
		}
		u.Agree()
	}
	check()
}
