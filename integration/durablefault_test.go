//go:build linux && (amd64 || arm64)

package integration

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/diskfault"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func storedHourly(count int64) limiter.Limit {
	l := hourly(count).WithName("stored")
	l.Durable = true
	return l
}

// diskRules are three policies that all apply to /all, so that the durable one
// in the middle is held and confirmed.
func diskRules(count int64) []policy.Policy {
	rule := func(name string, limits ...limiter.Limit) policy.Policy {
		return policy.Policy{Name: name, Match: policy.Match{Path: "/all"}, Key: []string{"header:X-User"}, Limits: limits}
	}
	return []policy.Policy{
		rule("narrow", hourly(count-1)),
		rule("plan", storedHourly(count), hourly(count)),
		rule("wide", hourly(count+1)),
	}
}

// ownerAndClient starts a node on dir, and one that forwards every call to it.
func ownerAndClient(t *testing.T, dir string, count int64) (owner, client *murmurate.Node) {
	o := murmurate.Options{Name: "owner", Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0", DataDir: dir, Policies: policies(t, diskRules(count)...)}
	owner = start(t, o)
	o.Name = "client"
	o.DataDir = ""
	o.Role = cluster.RoleClient
	o.Join = []string{owner.GossipAddr().String()}
	client = start(t, o)
	testkit.Eventually(t, "the client to reach the owner", func() bool { _, err := client.Peek(t.Context(), "plan", "k"); return err == nil })
	return owner, client
}

func TestRefusedCallsLeaveNoCharge(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		t.Run("failing", func(t *testing.T) { refuseCalls(t, func(<-chan struct{}) syscall.Errno { return syscall.ENOSPC }) })
		t.Run("slow", func(t *testing.T) { refuseCalls(t, func(over <-chan struct{}) syscall.Errno { <-over; return 0 }) })
	})
}

func refuseCalls(t *testing.T, fault func(over <-chan struct{}) syscall.Errno) {
	const key = "header:x-user=u"
	dir := t.TempDir()
	ctx := t.Context()
	owner, client := ownerAndClient(t, dir, 10)
	one := policy.Request{Policy: "plan", Key: key}
	joint := policy.Request{Attributes: visitor{path: "/all", user: "u"}}
	receipt := estimated(t, owner, one)
	if d, err := client.Check(ctx, joint); err != nil || !d.Allowed {
		t.Fatalf("%+v, %v", d, err)
	}

	over := make(chan struct{})
	diskfault.Set(func(diskfault.Op) syscall.Errno { return fault(over) })
	refused := func(d policy.Decision, err error) {
		t.Helper()
		if err == nil || d.Allowed {
			t.Errorf("allowed %t by %v, error %v; want a refusal", d.Allowed, d.Source, err)
		}
	}
	var calls sync.WaitGroup
	for _, n := range []*murmurate.Node{owner, client} {
		calls.Go(func() { refused(n.Check(ctx, one)) })
		calls.Go(func() { refused(n.Allow(ctx, "plan", "unused")) })
		calls.Go(func() { refused(n.Check(ctx, joint)) })
		calls.Go(func() { refused(n.Settle(ctx, receipt, 6)) })
		calls.Go(func() { _, d, err := n.Acquire(ctx, one); refused(d, err) })
		calls.Go(func() {
			for _, o := range n.CheckAll(ctx, slices.Repeat([]policy.Request{one}, 12)) {
				refused(o.Decision, o.Err)
			}
		})
	}
	calls.Wait()
	diskOK := func() bool {
		return slices.Contains(owner.Readiness().Conditions, cluster.Condition{Name: "data_dir", OK: true})
	}
	if diskOK() {
		t.Error("readiness does not report the disk")
	}
	diskfault.Set(nil)
	close(over)

	for name, want := range map[string]int64{"narrow": 8, "plan": 8, "wide": 10} {
		if got := left(t, owner, name, key); got != want {
			t.Errorf("policy %s: %d left, want %d", name, got, want)
		}
	}
	if got := settled(t, client, receipt, 3); got != 6 {
		t.Errorf("%d left after settling again, want 6", got)
	}
	testkit.Eventually(t, "readiness to report that the disk has recovered", diskOK)
	owner.Close(ctx)
	again := start(t, murmurate.Options{Alone: true, DataDir: dir, Policies: owner.Policies()})
	if got, unused := left(t, again, "plan", key), left(t, again, "plan", "unused"); got != 6 || unused != 10 {
		t.Errorf("%d and %d left after a restart, want 6 and 10", got, unused)
	}
}

// With a disk that fails at random, concurrent calls are charged exactly what
// was acknowledged, whether or not they reach the limit.
func TestChargesMatchAnswersOnAFlakyDisk(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	diskfault.Test(t, func(t *testing.T) {
		for _, count := range []int64{200, 1500, 20_000} {
			t.Run(fmt.Sprint(count), func(t *testing.T) { spendOnFlakyDisk(t, count) })
		}
	})
}

func spendOnFlakyDisk(t *testing.T, count int64) {
	dir := t.TempDir()
	ctx := t.Context()
	owner, client := ownerAndClient(t, dir, count)
	diskfault.Set(func(diskfault.Op) syscall.Errno {
		if rand.N(12) == 0 {
			return syscall.EIO
		}
		return 0
	})
	const key = "header:x-user=u"
	books := flakyBooks{t: t}
	var calls sync.WaitGroup
	for caller, n := range slices.Repeat([]*murmurate.Node{owner, client}, 4) {
		calls.Go(func() {
			for round := range 40 {
				joint := policy.Request{Attributes: visitor{path: "/all", user: "u"}}
				estimate := policy.Request{Policy: "plan", Key: key, Cost: 2, Receipt: true}
				if round%2 == 0 {
					joint.ID = fmt.Sprint("joint ", caller, round)
					estimate.ID = fmt.Sprint("estimate ", caller, round)
				}
				books.check(n, joint)
				books.check(n, estimate)
			}
		})
	}
	calls.Wait()
	diskfault.Set(nil)

	// A check without an ID cannot be repeated. Its node takes it back in the background.
	want := max(count-books.used.Load(), 0)
	wantWide := count + 1 - books.joint.Load()
	testkit.Eventually(t, "the failed checks to be taken back", func() bool {
		return left(t, owner, "plan", key) >= want && left(t, owner, "wide", key) >= wantWide
	})
	if got := left(t, owner, "wide", key); got != wantWide {
		t.Errorf("the other policy has %d left, want %d", got, wantWide)
	}
	before := left(t, owner, "plan", key)
	owner.Close(ctx)
	after := left(t, start(t, murmurate.Options{Alone: true, DataDir: dir, Policies: owner.Policies()}), "plan", key)
	if before != want || after != want || want == count {
		t.Errorf("%d left, and %d after a restart; want %d", before, after, want)
	}
}

// flakyBooks adds up what callers were told. It is safe for concurrent use.
type flakyBooks struct {
	t *testing.T
	// used is the usage of the durable policy, and joint that of the others.
	used, joint atomic.Int64
}

// check makes a check, and settles it if it has a receipt.
func (b *flakyBooks) check(n *murmurate.Node, r policy.Request) {
	ctx := b.t.Context()
	d, _ := b.resolve(r.ID != "", func() (policy.Decision, error) { return n.Check(ctx, r) })
	if !d.Allowed {
		return
	}
	if !r.Receipt {
		b.used.Add(1)
		b.joint.Add(1)
		return
	}
	actual := rand.Int64N(4)
	_, err := b.resolve(true, func() (policy.Decision, error) { return n.Settle(ctx, d.Receipt, actual) })
	if err != nil {
		actual = r.Cost // the error says that nothing has changed
	}
	b.used.Add(actual)
}

// resolve makes a call. If that may have been applied and is repeatable, resolve repeats it until it is answered.
func (b *flakyBooks) resolve(repeatable bool, call func() (policy.Decision, error)) (policy.Decision, error) {
	d, err := call()
	if !repeatable || !errors.Is(err, policy.ErrMaybeApplied) {
		return d, err
	}
	deadline := time.Now().Add(testkit.Timeout)
	for err != nil && time.Now().Before(deadline) {
		d, err = call()
	}
	if err != nil {
		b.t.Errorf("a call stays in doubt: %v", err)
	}
	return d, err
}
