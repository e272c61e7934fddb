//go:build full

package clients

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/redistest"
)

// Unchanged rate limiting libraries and Traefik work through HAProxy and three nodes as they do on
// Redis. All libraries share the cluster and its restarts. The test is not parallel: it keeps two
// cores busy, and nodes that are starved past their deadline admit more.
func TestRedisLibraries(t *testing.T) {
	testkit.FullOnly(t)
	commands := driverCommands(t)
	onAnyServer := func(t *testing.T, apps map[string][]appInstance) {
		t.Run("in turn", func(t *testing.T) { librariesAdmitTheFirstCalls(t, apps) })
		t.Run("in parallel", func(t *testing.T) { librariesAreExactInParallel(t, apps) })
		t.Run("next window", func(t *testing.T) { librariesAdmitAgain(t, apps) })
	}
	t.Run("Redis", func(t *testing.T) { onAnyServer(t, startApps(t, commands, redistest.Start(t))) })
	t.Run("Murmurate", func(t *testing.T) {
		f, b := balancedRedisFleet(t)
		apps := startApps(t, commands, b.Addr)
		first := slices.Clone(f.Nodes)
		onAnyServer(t, apps)
		for _, n := range f.Nodes {
			if counted := redisErrors.FindAll(n.Get("/metrics"), -1); len(counted) > 0 {
				t.Errorf("%s counts errors of healthy clients: %s", n.Name, counted)
			}
		}
		t.Run("long logs", func(t *testing.T) { librariesKeepLongLogs(t, apps, f) })
		librariesAreExactInARollingRestart(t, apps, f, b)
		librariesSurviveAKill(t, apps, f)

		// Some libraries hide errors. The last command shows that the logs would have them.
		for _, n := range append(first, f.Nodes...) {
			if line := redisWarning.FindString(n.Output()); line != "" {
				t.Errorf("%s logged: %s", n.Name, line)
			}
		}
		f.RedisClients()[0].Publish(t.Context(), "channel", "message")
		f.Nodes[0].Eventually("log PUBLISH", func() bool { return redisWarning.MatchString(f.Nodes[0].Output()) })
	})
}

var redisErrors = regexp.MustCompile(`(?m)^murmurate_redis_errors_total\S* [1-9].*`)

// redisWarning matches the log lines about unsupported commands, failed commands and stopped scripts.
var redisWarning = regexp.MustCompile(`.*a Redis (client|command|script) .*`)

func librariesAdmitTheFirstCalls(t *testing.T, apps map[string][]appInstance) {
	newLibraryKeys(t, apps, tenADay, "turns").each(func(k *libraryKey) {
		for i := 1; i <= 25; i++ {
			k.call(1)
			if k.admitted != min(i, 10) || k.broken > 0 {
				t.Errorf("%s admitted %d of the first %d calls, and lost %d", k.name, k.admitted, i, k.broken)
				return
			}
		}
	})
}

func librariesAreExactInParallel(t *testing.T, apps map[string][]appInstance) {
	newLibraryKeys(t, apps, hundredADay, "parallel").each(func(k *libraryKey) {
		if k.library.racy {
			return
		}
		k.call(1000)
		if k.admitted != 100 || k.broken > 0 {
			t.Errorf("%s admitted %d of %d calls, and lost %d", k.name, k.admitted, k.decided, k.broken)
		}
	})
}

// Both logs are larger than 512 KiB. To save time, all but the last 100 calls of each limit are written directly.
func librariesKeepLongLogs(t *testing.T, apps map[string][]appInstance, f *harness.Cluster) {
	expect := func(program, library string, limit, calls, want int) {
		k := &libraryKey{libraryRate: libraryRate{limit, 3600}, t: t, name: "long", library: redisLibrary{name: library}, instances: apps[program][:1]}
		k.call(calls)
		if k.admitted != want || k.broken > 0 {
			t.Errorf("%s admitted %d of %d calls, want %d, and lost %d", library, k.admitted, k.decided, want, k.broken)
		}
	}
	client := f.RedisClients()[0]
	minuteAgo := time.Now().Add(-time.Minute).UnixMicro()
	addCalls(t, client, "limit:long", minuteAgo, minuteAgo+19_900)
	expect("node", "ratelimiter", 20_000, 300, 100)

	earlier := slices.Repeat([]any{fmt.Sprint(time.Now().Unix(), ".1234567")}, 2990)
	for range 10 {
		testkit.Must(t, client.LPush(t.Context(), "LIMITS:LIMITER/long/30000/3600/second", earlier...).Err())
	}
	expect("python", "limits/moving", 30_000, 200, 100)
}

// Calls in two windows in a row reach the code that shifts and trims windows. After two idle
// windows, every strategy admits again.
func librariesAdmitAgain(t *testing.T, apps map[string][]appInstance) {
	keys := newLibraryKeys(t, apps, twoASecond, "short")
	for _, idle := range []time.Duration{time.Second, 2100 * time.Millisecond} {
		keys.each(func(k *libraryKey) {
			for range 3 {
				k.call(1)
			}
		})
		time.Sleep(idle)
	}
	keys.each(func(k *libraryKey) {
		before := k.admitted
		k.call(1)
		if k.admitted == before {
			t.Errorf("%s still denies", k.name)
		}
	})
}

// One key of each library spends a part of its limit before each stop and start, so any lost state
// shows. Another key is in use during each of them.
func librariesAreExactInARollingRestart(t *testing.T, apps map[string][]appInstance, f *harness.Cluster, b harness.Balancer) {
	finish := func(k *libraryKey, calls int) {
		if k.library.racy {
			calls = 110 // they are made in turn
		}
		k.call(calls - k.decided)
		if k.admitted != 100 {
			t.Errorf("%s admitted %d of %d calls, and repeated %d", k.name, k.admitted, k.decided, k.broken)
		}
	}
	spread := newLibraryKeys(t, apps, hundredADay, "rolling")
	step := func(name string, length time.Duration, event func()) {
		spread.each(func(k *libraryKey) { k.call(15) })
		busy := newLibraryKeys(t, apps, hundredADay, name)
		busy.callDuring(99, length, event)
		busy.each(func(k *libraryKey) {
			if k.decided > 0 {
				finish(k, 110)
			}
		})
	}
	for _, n := range slices.Clone(f.Nodes) {
		step("stop-"+n.Name, 3*time.Second, func() { f.Stop(n) })
		step("start-"+n.Name, time.Second, func() { f.Start(n.Name) })
		b.AwaitUp(t, n.Name)
	}
	spread.each(func(k *libraryKey) { finish(k, 1000) })
}

// A kill may lose the calls that were not yet replicated or were in flight. Plain counters are also
// counted locally until the failover. Only a call in flight may count twice, when its client repeats it.
func librariesSurviveAKill(t *testing.T, apps map[string][]appInstance, f *harness.Cluster) {
	const replicatedWithin = 50 * time.Millisecond // the bound in docs/reference/failures.md
	f.Agree()
	keys := newLibraryKeys(t, apps, hundredADay, "kill-a", "kill-b")
	victim := f.Nodes[2]
	owned := victim.KeyCount()
	keys.each(func(k *libraryKey) { k.call(40) })
	if victim.KeyCount() <= owned {
		t.Fatalf("%s owns none of the keys", victim.Name)
	}
	var killed, dead time.Time
	var lag time.Duration // how late the machine runs the nodes
	keys.callDuring(57, 200*time.Millisecond, func() {
		for range 5 {
			began := time.Now()
			harness.Agreed(f.Nodes)
			lag = max(lag, time.Since(began))
		}
		killed = time.Now()
		victim.Signal(syscall.SIGKILL)
		victim.Wait()
		dead = time.Now()
		for _, n := range f.Nodes[:2] {
			n.Eventually("notice the kill", func() bool { return n.Active() == 2 })
		}
	})
	keys.each(func(k *libraryKey) {
		for k.admitted == k.decided && k.decided < 400 && !k.failed {
			k.call(max(110-k.decided, 10))
		}
	})

	local := localAnswers(f.Nodes[0]) + localAnswers(f.Nodes[1])
	var excess, unexplained int
	for _, own := range keys {
		for _, k := range own {
			if inFlight := k.callsBetween(killed.Add(-lag), dead.Add(lag)); k.admitted < 100-inFlight {
				t.Errorf("%s admitted only %d, with %d calls in flight", k.name, k.admitted, inFlight)
			}
			if k.admitted > 100 {
				recent := k.callsBetween(killed.Add(-replicatedWithin-lag), dead)
				t.Logf("%s admitted %d, with %d calls around the kill", k.name, k.admitted, recent)
				excess += k.admitted - 100
				unexplained += max(k.admitted-100-recent, 0)
				if !k.library.plain && k.admitted > 100+recent {
					t.Errorf("%s exceeds the bound for scripts and values; from the kill, the node was gone after %v, and the calls took %s",
						k.name, dead.Sub(killed), k.describeCallsNear(killed))
				}
			}
		}
	}
	t.Logf("the kill cost %d extra admissions, with a lag of %v and %d answers from local copies", excess, lag, local)
	if unexplained > local {
		t.Errorf("%d admissions exceed the bound", unexplained-local)
	}
}

// describeCallsNear lists when the calls around a moment began and ended, counted from that moment.
func (k *libraryKey) describeCallsNear(moment time.Time) string {
	var spans []string
	for _, b := range k.batches {
		if began := b.began.Sub(moment); began.Abs() < 200*time.Millisecond {
			spans = append(spans, fmt.Sprintf("%v to %v", began.Round(time.Microsecond), b.ended.Sub(moment).Round(time.Microsecond)))
		}
	}
	return strings.Join(spans, ", ")
}

// localAnswers counts the calls that the node answered without their owner or its standby.
func localAnswers(n *harness.Node) (total int) {
	for _, found := range regexp.MustCompile(`murmurate_decisions_total\{.*source="share".*\} (\d+)`).FindAllSubmatch(n.Get("/metrics"), -1) {
		total += testkit.Value(strconv.Atoi(string(found[1])))
	}
	return total
}

// balancedRedisFleet starts three nodes behind the HAProxy configuration of the migration guide.
// Their settings are the defaults, except for the database that only Laravel's funnel uses.
func balancedRedisFleet(t *testing.T) (*harness.Cluster, harness.Balancer) {
	_, config, _ := strings.Cut(string(testkit.Value(os.ReadFile("../../docs/guides/migrating.md"))), "```haproxy\n")
	config, _, _ = strings.Cut(config, "```")
	b := harness.NewBalancer(t)
	listeners := map[string][]string{}
	changes := map[string]string{"127.0.0.1:6379": b.Addr}
	for i := 1; i <= 3; i++ {
		redisAddr := testkit.FreeAddr(t)
		httpAddr := testkit.FreeAddr(t)
		_, port, _ := net.SplitHostPort(httpAddr)
		changes[fmt.Sprintf("10.0.0.%d:6379 port 7380", i)] = redisAddr + " port " + port
		listeners[fmt.Sprint("n", i)] = []string{"--redis", redisAddr, "--http", httpAddr}
	}
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Config: "redis: {single_owner_databases: [1]}", Each: func(s *harness.Setup) {
		s.Args = append(s.Args, listeners[s.Name]...)
	}})
	b.Start(t, harness.Find(t, "haproxy"), []byte(config), changes)
	return f, b
}
