package integration

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// readinessBound is how long a node waits for missing peers.
const readinessBound = 45 * time.Second

// The limit of the tests of starts, and how many keys they use.
const (
	startLimit = 20
	startKeys  = 12
)

func dailyPolicy() []policy.Policy {
	limit := hourly(startLimit)
	limit.Period = 24 * time.Hour
	return []policy.Policy{named("small", limit)}
}

// sharedQuotaPolicy would admit a spent key again if a node fell back to its share.
func sharedQuotaPolicy() []policy.Policy {
	quota := monthly.Limits[0]
	quota.Count = startLimit
	p := named("small", quota)
	p.OnUnreachable = policy.Share
	return []policy.Policy{p}
}

// callerBooks counts the admitted calls of each key.
type callerBooks struct {
	t        *testing.T
	admitted [startKeys]int
}

// call checks each key once at p, and fails the test unless the answer is exact.
func (b *callerBooks) call(p *pod) {
	b.t.Helper()
	for i := range b.admitted {
		d, err := p.Allow(b.t.Context(), "small", fmt.Sprint("key-", i))
		left := int64(max(startLimit-b.admitted[i]-1, 0))
		wantAllowed := b.admitted[i] < startLimit
		byShare := d.Source == limiter.SourceShare
		if err != nil || byShare || d.Allowed != wantAllowed || d.Remaining != left {
			b.t.Fatalf("at %v, key %d at %s after %d calls: allowed %t with %d left by %v, %v",
				time.Now(), i, p.name, b.admitted[i], d.Allowed, d.Remaining, d.Source, err)
		}
		if d.Allowed {
			b.admitted[i]++
		}
	}
}

// keepCalling calls the ready pods for a while.
func (b *callerBooks) keepCalling(ns *namespace, during time.Duration) {
	b.t.Helper()
	for end := time.Now().Add(during); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, p := range ns.ready() {
			b.call(p)
		}
	}
}

// eachSeeding runs test with the headless Service alone, and with a second seed that has a cluster IP.
func eachSeeding(t *testing.T, list []policy.Policy, test func(t *testing.T, ns *namespace, hasClusterIP bool)) {
	t.Helper()
	t.Parallel()
	for name, join := range map[string][]string{"headless": {peersName}, "cluster_IP": {peersName, seedName}} {
		for seed := range uint64(testkit.Pick(t, 1, 3)) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				inNamespace(t, seed, list, func(t *testing.T, ns *namespace) {
					ns.options.Join = join
					test(t, ns, len(join) > 1)
				})
			})
		}
	}
}

func TestInstallWithStaleDNS(t *testing.T) {
	eachSeeding(t, dailyPolicy(), func(t *testing.T, ns *namespace, hasClusterIP bool) {
		ns.refreshDNS()
		books := callerBooks{t: t}
		ns.createWithin(time.Second, "a", "b", "c", "d", "e")
		took := ns.awaitReady(5, readinessBound, books.call)
		books.keepCalling(ns, time.Second)

		if hasClusterIP && took > 10*time.Second {
			t.Errorf("the pods were ready after %v", took)
		}
		if !hasClusterIP && took < dnsCacheLife {
			t.Errorf("the pods were ready after %v, so DNS was not stale", took)
		}
	})
}

// A rollout and its undo replace every pod that the cached answer lists.
func TestRolloutsWithStaleDNS(t *testing.T) {
	eachSeeding(t, dailyPolicy(), func(t *testing.T, ns *namespace, _ bool) {
		old := ns.install("a", "b", "c", "d")
		books := callerBooks{t: t}
		books.call(old[0])
		ns.refreshDNS()

		// Two pods start at a time, so that they can meet each other before any older one.
		for round := range 4 {
			old = append(old, ns.create(fmt.Sprint("x", round)), ns.create(fmt.Sprint("y", round)))
			ns.awaitReady(6, readinessBound, noProbe)
			books.call(old[4])
			books.call(old[5])
			old[0].stop()
			old[1].stop()
			old = old[2:]
		}
		books.keepCalling(ns, time.Second)
	})
}

func TestRestartOfAllPodsWithStaleDNS(t *testing.T) {
	stopTogether := func(ns *namespace) {
		var stops sync.WaitGroup
		for _, p := range ns.running() {
			delay := ns.between(0, time.Second)
			stops.Go(func() {
				time.Sleep(delay)
				p.stop()
			})
		}
		stops.Wait()
	}
	killAll := func(ns *namespace) {
		for _, p := range ns.running() {
			p.host.PowerOff()
		}
		for _, p := range ns.running() {
			p.kill()
		}
	}

	t.Parallel()
	for name, c := range map[string]struct {
		end    func(*namespace)
		spread time.Duration
	}{
		"stopped":              {stopTogether, 2 * time.Second},
		"stopped, slow starts": {stopTogether, 35 * time.Second},
		"killed":               {killAll, 2 * time.Second},
		"killed, slow starts":  {killAll, 35 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "stopped" {
				testkit.FullOnly(t)
			}
			eachSeeding(t, sharedQuotaPolicy(), func(t *testing.T, ns *namespace, _ bool) {
				ns.giveVolumes(rolloutNames...)
				first := ns.install(rolloutNames...)[0]
				books := callerBooks{t: t}
				for range startLimit / 2 {
					books.call(first)
				}
				time.Sleep(ns.between(0, dnsCacheLife))
				c.end(ns)

				ns.createWithin(c.spread, rolloutNames...)
				ns.awaitReady(3, c.spread+readinessBound, books.call)
				books.keepCalling(ns, 3*time.Second)
			})
		})
	}
}

func TestOnlyReadinessWaitsForDNS(t *testing.T) {
	for _, role := range []cluster.Role{cluster.RoleOwner, cluster.RoleClient} {
		t.Run(string(role), func(t *testing.T) {
			inNamespace(t, 1, dailyPolicy(), func(t *testing.T, ns *namespace) {
				ns.servers[0].expires = time.Now().Add(time.Hour)
				ns.servers[1] = ns.servers[0]
				ns.options.Role = role
				p := ns.create("a")
				time.Sleep(3500 * time.Millisecond)
				if !p.started.Load() {
					t.Fatal("Start has not returned")
				}
				if d, err := p.Allow(t.Context(), "small", "key"); !d.Allowed {
					t.Errorf("a check gets %+v, %v", d, err)
				}
				const reason = "waiting at most 45s for DNS to list this node or a running one: peers"
				if got := failedCondition(p.Node, "settled"); !strings.Contains(got, reason+"; the seed peers cannot be resolved") {
					t.Errorf("readiness says %q", got)
				}

				ns.awaitReady(1, readinessBound, noProbe)
				if took := time.Since(p.created); took < readinessBound || took > readinessBound+time.Second/2 {
					t.Errorf("the node was ready after %v", took)
				}
				if lines := ns.log.Lines("not ready yet", reason); len(lines) != 1 {
					t.Errorf("the log has %d lines about the wait", len(lines))
				}
			})
		})
	}
}

func TestFirstPodIsReadyOnceDNSListsIt(t *testing.T) {
	eachSeeding(t, dailyPolicy(), func(_ *testing.T, ns *namespace, _ bool) {
		ns.create("a")
		time.Sleep(1500 * time.Millisecond)
		ns.refreshDNS()
		ns.awaitReady(1, 2*time.Second, noProbe)
	})
}

func TestMissingMemberDelaysReadinessUntilTheBound(t *testing.T) {
	testkit.FullOnly(t)
	inNamespace(t, 1, sharedQuotaPolicy(), func(t *testing.T, ns *namespace) {
		ns.giveVolumes(rolloutNames...)
		pods := ns.install(rolloutNames...)
		books := callerBooks{t: t}
		books.call(pods[0])
		for _, p := range pods {
			p.stop()
		}

		p := ns.create(pods[0].name)
		time.Sleep(5 * time.Second)
		ns.refreshDNS()
		ns.awaitReady(1, readinessBound, noProbe)
		if took := time.Since(p.created); took < readinessBound || took > readinessBound+time.Second/2 {
			t.Errorf("the node was ready after %v", took)
		}
		if len(ns.log.Lines("not ready yet", "members that may have counts on their disks", pods[2].name)) == 0 {
			t.Errorf("the log does not name %s", pods[2].name)
		}
	})
}

// The others have every quota, so waiting would only keep a working node out of service.
func TestRestartDoesNotWaitForAMemberThatNoQuotaNeeds(t *testing.T) {
	testkit.FullOnly(t)
	inNamespace(t, 1, sharedQuotaPolicy(), func(t *testing.T, ns *namespace) {
		names := []string{"a", "b", "c", "d"}
		ns.giveVolumes(names...)
		pods := ns.install(names...)
		books := callerBooks{t: t}
		books.call(pods[0])
		pods[3].kill()
		time.Sleep(10 * time.Second)

		pods[0].stop()
		ns.create(pods[0].name)
		ns.awaitReady(3, 5*time.Second, books.call)
	})
}
