//go:build full

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/redistest"
)

// TestDeployRedisUpgrade runs beside secondRelease, which knows no hash tags, scripts or values.
func TestDeployRedisUpgrade(t *testing.T) {
	deployment(t)
	old := buildCommit(t, secondRelease)
	t.Run("rolling", func(t *testing.T) { testTaggedCountersRoll(newRedisUpgrade(t, old, 3, false)) })
	t.Run("snapshot", func(t *testing.T) { testTaggedCountersInSnapshot(newRedisUpgrade(t, old, 3, true)) })
	t.Run("scripts", func(t *testing.T) { testScriptsBesideOldNodes(newRedisUpgrade(t, old, 2, false)) })
}

// redisUpgrade is a cluster that starts with an earlier release.
type redisUpgrade struct {
	*fleet
	binary string // of the nodes that start from now on
}

func newRedisUpgrade(t *testing.T, old string, size int, disks bool) *redisUpgrade {
	u := &redisUpgrade{binary: old}
	dirs := t.TempDir()
	u.fleet = newFleet(t, size, func(name string) setup {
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
	for range 2 * len(u.nodes) {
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

// A script runs if its owner is new, and is refused otherwise. The values that it writes must not
// keep old nodes from replicating the counters in the same partitions.
func testScriptsBesideOldNodes(u *redisUpgrade) {
	const script = "return redis.call('HSET', KEYS[1], 'field', 'text')"
	refused := func(err error) bool { return err != nil && strings.Contains(err.Error(), "finish the upgrade") }
	upgraded := u.begin("new")
	u.agree()
	ctx := u.t.Context()
	clients := u.redisClients()
	if err := clients[2].Eval(ctx, script, []string{"{tag}key"}).Err(); !refused(err) {
		u.t.Errorf("a script on a tagged key: %v", err)
	}

	keys := numbered(2000) // enough for many partitions to hold both kinds
	ran := 0
	sha := testkit.Value(clients[2].ScriptLoad(ctx, script).Result())
	for _, key := range keys {
		if err := clients[2].EvalSha(ctx, sha, []string{"hash:" + key}).Err(); err == nil {
			ran++
		} else if !refused(err) {
			u.t.Fatal(err)
		}
		testkit.Must(u.t, clients[2].IncrBy(ctx, key, 7).Err())
	}
	if ran < len(keys)/6 || ran > len(keys)/2 {
		u.t.Fatalf("%d of %d scripts ran, want about a third", ran, len(keys))
	}

	testkit.Eventually(u.t, "a replica of every counter", func() bool {
		return u.nodes[0].counters("replicas")+u.nodes[1].counters("replicas")+upgraded.counters("replicas") == len(keys)
	})
	upgraded.signal(syscall.SIGKILL)
	upgraded.end()
	testkit.Eventually(u.t, "the old nodes to serve every counter", func() bool { return allEqual(clients[0].MGet(ctx, keys...), "7") })
}

func allEqual(values *redis.SliceCmd, want string) bool {
	return values.Err() == nil && !slices.ContainsFunc(values.Val(), func(v any) bool { return v != want })
}

// testWatchBesideOldNode runs beside release 0.3, which must never commit a watched transaction.
func testWatchBesideOldNode(u *redisUpgrade) {
	upgraded := u.begin("new")
	u.agree()
	client := redistest.Dial(u.t, upgraded.address("redis"))
	refused := 0
	for _, key := range numbered(60) {
		wantExec := "*-1"
		if strings.Contains(client.Do("WATCH", key), "finish the upgrade") {
			refused++
			wantExec = "-EXECABORT"
		}
		client.Do("INCR", key)
		client.Do("APPEND", key, "x")
		client.Do("MULTI")
		client.Do("DEL", key)
		if exec, value := client.Do("EXEC"), client.Do("GET", key); !strings.HasPrefix(exec, wantExec) || value != "$2\r\n1x\r\n" {
			u.t.Fatalf("EXEC replies %q, want %s; the value is %q", exec, wantExec, value)
		}
	}
	if flush := client.Do("FLUSHDB"); refused == 0 || !strings.Contains(flush, "finish the upgrade") {
		u.t.Errorf("%d WATCH commands were refused, and FLUSHDB replies %q", refused, flush)
	}
}
