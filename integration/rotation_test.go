package integration

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/node/identitykey"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// rotation returns the options of a node before a rotation and in its three rounds.
func rotation(t *testing.T) []testcluster.NodeOptions {
	t.Helper()
	key, err := identitykey.Resolve("", firstSecret)
	if err != nil {
		t.Fatal(err)
	}
	return []testcluster.NodeOptions{
		{Secret: firstSecret},
		{Secret: firstSecret, SecondarySecret: secondSecret, IdentityKey: key.Export()},
		{Secret: secondSecret, SecondarySecret: firstSecret, IdentityKey: key.Export()},
		{Secret: secondSecret, IdentityKey: key.Export()},
	}
}

const (
	rotationKeys  = 30
	rotationLimit = 1_000_000
)

// rotationLoad checks keys in turn on the nodes that are in service.
type rotationLoad struct {
	mu       sync.Mutex
	nodes    map[string]*murmurate.Node
	admitted [rotationKeys]int64
}

// set puts a node in service, or takes it out if n is nil.
func (l *rotationLoad) set(name string, n *murmurate.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nodes[name] = n
}

func (l *rotationLoad) run(t *testing.T, names []string, stop <-chan struct{}) {
	for i := 0; ; i++ {
		select {
		case <-stop:
			return
		case <-time.After(5 * time.Millisecond):
		}
		l.mu.Lock()
		n := l.nodes[names[i/rotationKeys%len(names)]]
		l.mu.Unlock()
		if n == nil {
			continue
		}
		d, err := n.Allow(t.Context(), "calls", fmt.Sprint(i%rotationKeys))
		if err != nil || !d.Allowed || d.Source != limiter.SourceOwner {
			t.Errorf("check %d on %s: %v, %+v", i, n.Name(), err, d)
			return
		}
		l.admitted[i%rotationKeys]++
	}
}

func TestSecretRotation(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, disks := range []bool{false, true} {
		t.Run(fmt.Sprint("disks=", disks), func(t *testing.T) {
			t.Parallel()
			quota := monthly.Limits[0]
			quota.Durable = disks
			slots := limiter.Limit{Algorithm: limiter.Concurrency, Count: 1, Period: time.Hour}
			all := []policy.Policy{named("calls", hourly(rotationLimit)), tokens(100), named("plan", quota), named("slots", slots)}
			testcluster.Run(t, 0, func(t *testing.T, c *testcluster.Cluster) { rotateSecret(t, c, disks) }, all...)
		})
	}
}

func rotateSecret(t *testing.T, c *testcluster.Cluster, disks bool) {
	c.Delay(time.Millisecond, time.Millisecond)
	names := []string{"n1", "n2", "n3"}
	rounds := rotation(t)
	dirs := map[string]string{}
	load := &rotationLoad{nodes: map[string]*murmurate.Node{}}
	launch := func(name string, o testcluster.NodeOptions) {
		if disks && dirs[name] == "" {
			dirs[name] = t.TempDir()
		}
		o.DataDir = dirs[name]
		c.Start(name, o)
	}
	formed := func() {
		c.Await(time.Minute, "the cluster to form", func() bool { return c.Agree() && c.Connected() })
	}
	for _, name := range names {
		launch(name, rounds[0])
		load.set(name, c.Node(name).Node)
	}
	formed()

	n := c.Node("n1").Node
	var receipts, leases [rotationKeys]string
	for i := range rotationKeys {
		key := fmt.Sprint(i)
		receipts[i] = estimated(t, n, policy.Request{Policy: "tokens", Key: key, Cost: 10})
		grant, err := n.Grant(t.Context(), of("slots", key))
		if err != nil || grant.Token == "" {
			t.Fatalf("%+v, %v", grant, err)
		}
		leases[i] = grant.Token
		if _, err := n.AllowN(t.Context(), "plan", key, 6); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := n.SetOverride("plan", "thief", policy.Override{Blocked: true}, january); err != nil {
		t.Fatal(err)
	}

	var running sync.WaitGroup
	stop := make(chan struct{})
	stopLoad := sync.OnceFunc(func() { close(stop); running.Wait() })
	defer stopLoad()
	running.Go(func() { load.run(t, names, stop) })
	for _, o := range rounds[1:] {
		for _, name := range names {
			load.set(name, nil)
			time.Sleep(100 * time.Millisecond) // its last check ends
			c.Stop(name)
			launch(name, o)
			formed()
			load.set(name, c.Node(name).Node)
			time.Sleep(time.Second)
		}
	}
	stopLoad()

	verify := func(when string) {
		t.Helper()
		for i := range rotationKeys {
			key := fmt.Sprint(i)
			n := c.Node(names[i%len(names)]).Node
			if got := rotationLimit - left(t, n, "calls", key); got != load.admitted[i] || got == 0 {
				t.Errorf("%s, key %s: %d calls counted, %d admitted", when, key, got, load.admitted[i])
			}
			if got := left(t, n, "plan", key); got != 4 {
				t.Errorf("%s, key %s: %d of the quota left, want 4", when, key, got)
			}
			if got := settled(t, n, receipts[i], 3); got != 97 {
				t.Errorf("%s, key %s: %d left after the refund, want 97", when, key, got)
			}
			if got := free(t, n, "slots", key); got != 0 {
				t.Errorf("%s, key %s: the slot is free", when, key)
			}
			if grant, err := n.Renew(t.Context(), leases[i], 0); err != nil || !grant.Decision.Allowed {
				t.Errorf("%s, key %s: renewing the lease: %+v, %v", when, key, grant, err)
			}
			if d, err := n.Allow(t.Context(), "plan", "thief"); err != nil || d.Allowed {
				t.Errorf("%s: the block is lost on %s: %v", when, n.Name(), err)
			}
		}
	}
	verify("after the rotation")

	if disks {
		for _, name := range names {
			c.Stop(name)
		}
		for _, name := range []string{"n3", "n2", "n1"} {
			launch(name, rounds[3])
		}
		formed()
		verify("after a restart of the whole cluster")
	}

	// Neither the old secret nor the exported identity key lets a node join.
	pinned := rounds[3].IdentityKey
	for i, o := range []testcluster.NodeOptions{rounds[0], {Secret: pinned, IdentityKey: pinned}} {
		o.Join = names
		o.Policies = []policy.Policy{tokens(1)}
		stranger := c.Start(fmt.Sprint("stranger", i), o)
		time.Sleep(30 * time.Second)
		if members := c.Node("n1").Members(); len(members) != len(names) || !stranger.Readiness().Alone {
			t.Errorf("members %v, stranger %d: %+v", members, i, stranger.Readiness())
		}
	}
}

// wantRefusal checks that a start failed with an error that names the remedy and no secret.
func wantRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret of the") {
		t.Fatalf("error = %v, want one with %q", err, want)
	}
}

func TestInvalidRotationOptions(t *testing.T) {
	t.Parallel()
	for want, o := range map[string]murmurate.Options{
		"SecondarySecret: requires IdentityKey": {Secret: firstSecret, SecondarySecret: secondSecret},
		"SecondarySecret: requires Secret":      {SecondarySecret: secondSecret, IdentityKey: firstSecret},
		"SecondarySecret: must differ":          {Secret: firstSecret, SecondarySecret: firstSecret, IdentityKey: firstSecret},
		"IdentityKey: starts with":              {IdentityKey: "murmurate-identity-v1.short"},
	} {
		o.Alone = true
		_, err := murmurate.Start(t.Context(), o)
		wantRefusal(t, err, want)
	}
}

// A refused start leaves the saved counters in place.
func TestDataDirRefusesAnotherKeyInARotation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		rounds := rotation(t)
		used := int64(0)
		run := func(o testcluster.NodeOptions) error {
			n, err := murmurate.Start(t.Context(), murmurate.Options{
				Alone: true, DataDir: dir, Policies: policies(t, tokens(100)),
				Secret: o.Secret, SecondarySecret: o.SecondarySecret, IdentityKey: o.IdentityKey,
			})
			if err != nil {
				return err
			}
			used++
			if d, err := n.Allow(t.Context(), "tokens", "k"); err != nil || d.Remaining != 100-used {
				t.Errorf("run %d: %+v, %v", used, d, err)
			}
			return n.Close(t.Context())
		}
		for i, o := range append(rounds, rounds[3]) {
			if err := run(o); err != nil {
				t.Fatal(err)
			}
			wrong := testcluster.NodeOptions{Secret: firstSecret, SecondarySecret: secondSecret, IdentityKey: secondSecret}
			wantRefusal(t, run(wrong), "murmurate config identity-key")
			if i > 0 {
				wantRefusal(t, run(testcluster.NodeOptions{Secret: secondSecret}), "murmurate config identity-key")
			}
		}
	})
}

// A node that has stored nothing learns of the mistake from its seeds, and can
// start once it is corrected.
func TestClusterRefusesAnotherKeyInARotation(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	rounds := rotation(t)
	for name, test := range map[string]struct {
		round int
		wrong testcluster.NodeOptions
	}{
		"wrong key":   {1, testcluster.NodeOptions{Secret: firstSecret, SecondarySecret: secondSecret, IdentityKey: secondSecret}},
		"key removed": {3, testcluster.NodeOptions{Secret: secondSecret}},
	} {
		for _, disks := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", disks=", disks), func(t *testing.T) {
				testcluster.Run(t, 0, func(t *testing.T, c *testcluster.Cluster) {
					c.Start("n1", rounds[test.round-1])
					wrong := test.wrong
					right := rounds[test.round]
					if disks {
						wrong.DataDir = t.TempDir()
						right.DataDir = wrong.DataDir
					}
					_, err := c.TryStart("n2", wrong)
					wantRefusal(t, err, "murmurate config identity-key")
					c.Start("n2", right)
					c.Await(time.Minute, "the cluster to form", func() bool { return c.Agree() && c.Connected() })
				})
			})
		}
	}
}
