//go:build full

package e2e

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// TestDeployRedisUpgrade starts on the data of secondRelease, which knows no hash tags.
func TestDeployRedisUpgrade(t *testing.T) {
	deployment(t)
	testTaggedCountersInSnapshot(newRedisUpgrade(t, buildCommit(t, secondRelease), true))
}

// TestLongRedisUpgrade goes from secondRelease through lastRelease, one node at a time.
func TestLongRedisUpgrade(t *testing.T) {
	long(t)
	testTaggedCountersRoll(newRedisUpgrade(t, buildCommit(t, secondRelease), false))
}

// redisUpgrade is a cluster that starts with an earlier release.
type redisUpgrade struct {
	*fleet
	binary string // of the nodes that start from now on
}

func newRedisUpgrade(t *testing.T, old string, disks bool) *redisUpgrade {
	u := &redisUpgrade{binary: old}
	dirs := t.TempDir()
	u.fleet = newFleet(t, 3, func(name string) setup {
		s := setup{
			program: u.binary, args: []string{"--redis", "127.0.0.1:0"},
			env: []string{fmt.Sprint("MURMURATE_LIMITER_MAX_KEYS=", redisMaxKeys)},
		}
		if disks {
			s.args = append(s.args, "--data-dir", dirs+"/"+name)
		}
		if u.binary == old {
			s.env = append(s.env, oldDeadline)
		}
		return s
	})
	u.binary = program
	return u
}

// leaveIdle creates pairs of counters with one tag. It returns a function that checks their values,
// as a script sees them, and their expiries.
func (u *redisUpgrade) leaveIdle() (check func()) {
	const pairs = 30
	ctx := u.t.Context()
	clients := u.redisClients()
	began := time.Now()
	keys := func(i int) []string { return []string{fmt.Sprintf("{%d}:hour", i), fmt.Sprintf("total:{%d}", i)} }
	for i := range pairs {
		c := clients[i%len(clients)]
		testkit.Must(u.t, c.Set(ctx, keys(i)[0], i, time.Hour).Err(), c.IncrBy(ctx, keys(i)[1], 1000).Err())
	}
	created := time.Now()
	return func() {
		clients := u.redisClients()
		for i := range pairs {
			c := clients[i%len(clients)]
			sum, err := c.Eval(ctx, "return redis.call('GET', KEYS[1]) + redis.call('GET', KEYS[2])", keys(i)).Int()
			if ttl := c.TTL(ctx, keys(i)[1]).Val(); err != nil || sum != 1000+i || ttl != -1 {
				u.t.Fatalf("%s add up to %d (%v), want %d; the second has TTL %d", keys(i), sum, err, 1000+i, ttl)
			}
			expiresAnHourAfter(u.t, c, keys(i)[0], began, created)
		}
	}
}

// Busy counters are used through old and new nodes. Idle ones are first used after a second round
// of restarts, when no node that has met the old release is left.
func testTaggedCountersRoll(u *redisUpgrade) {
	ctx := u.t.Context()
	checkIdle := u.leaveIdle()
	var busy [31]struct {
		sync.Mutex
		count int
	}
	key := func(i int) string { return fmt.Sprintf("busy:{%d}", i%len(busy)) }
	last := buildCommit(u.t, lastRelease)
	for _, binary := range []string{last, last, last, program, program, program} {
		u.binary = binary
		leaving := u.nodes[0]
		staying := u.redisClients()[1:]
		stop := sendAtRate(u.t, 300, func(i int) error {
			b := &busy[i%len(busy)]
			b.Lock()
			defer b.Unlock()
			b.count++
			return staying[i%2].Incr(ctx, key(i)).Err()
		})
		u.end(leaving)
		u.begin(leaving.name)
		u.agree()
		stop()
		for n, c := range u.redisClients() {
			for i := range busy {
				if got, err := c.Get(ctx, key(i)).Int(); got != busy[i].count {
					u.t.Fatalf("after %s restarted, %s at %s is %d (%v), want %d", leaving.name, key(i), u.nodes[n].name, got, err, busy[i].count)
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
		stopped := slices.Clone(u.nodes)
		for _, n := range stopped {
			u.end(n)
		}
		for _, n := range slices.Backward(stopped) {
			u.begin(n.name)
		}
		u.agree()
	}
	check()
}
