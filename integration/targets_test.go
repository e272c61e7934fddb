package integration

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// described is a request with an address ("ip"), and headers and attributes by name.
type described map[string]string

func (d described) Method() string                          { return "POST" }
func (d described) Host() string                            { return "" }
func (d described) Path() string                            { return "/" }
func (d described) Header(name string) string               { return d[name] }
func (d described) Cookie(string) string                    { return "" }
func (d described) Query(string) string                     { return "" }
func (d described) Attr(name string) string                 { return d[name] }
func (d described) Repeats(policy.KeyKind, string) []string { return nil }

func (d described) Addr() netip.Addr {
	addr, _ := netip.ParseAddr(d["ip"])
	return addr
}

func (d described) IPKey() string {
	if addr := d.Addr(); addr.IsValid() {
		return netip.PrefixFrom(addr, min(addr.BitLen(), 64)).Masked().String()
	}
	return "unknown"
}

func logOf(count int64, period time.Duration) []limiter.Limit {
	return []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: count, Period: period}}
}

// decideIn checks a request against policy "p".
func decideIn(t *testing.T, n *murmurate.Node, request described) policy.Decision {
	t.Helper()
	d, err := n.Check(t.Context(), policy.Request{Policy: "p", Attributes: request})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// exhaust makes requests until one is denied, and returns how many were admitted.
func exhaust(t *testing.T, n *murmurate.Node, request described) (admitted int) {
	t.Helper()
	for admitted < 100 && decideIn(t, n, request).Allowed {
		admitted++
	}
	return admitted
}

func resetTarget(t *testing.T, n *murmurate.Node, target policy.Target, notFound bool) policy.Counters {
	t.Helper()
	target.Policy = "p"
	if c, err := n.PeekTarget(t.Context(), target); err != nil || c.NotFound != notFound {
		t.Errorf("peek at %v: NotFound is %v, want %v (%v)", target, c.NotFound, notFound, err)
	}
	c, err := n.ResetTarget(t.Context(), target)
	if err != nil || c.NotFound != notFound || !c.Decision.Allowed {
		t.Errorf("reset of %v: got %+v, %v, want NotFound %v", target, c, err, notFound)
	}
	return c
}

func TestResetByAttributesEndsALockout(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	p := policy.Policy{
		Name: "p", Key: []string{"attr:user", "ip"}, Limits: logOf(2, time.Hour), Cooldown: policy.Cooldown{For: time.Hour},
		Exempt: []policy.Exemption{{CIDR: "10.0.0.0/8"}},
	}
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		cluster := nodesOf(c)
		ana := described{"user": "ana", "ip": "2001:db8::1"}
		bob := described{"user": "bob", "ip": "2001:db8::1"}
		exhaust(t, cluster[0], bob)
		for _, n := range cluster {
			if got := exhaust(t, n, ana); got != 2 {
				t.Errorf("%s admitted %d, want 2", n.Name(), got)
			}
			if c := resetTarget(t, n, policy.Target{Key: "ana"}, true); !slices.Equal(c.Needs, []string{"attr:user", "ip"}) {
				t.Errorf("a bare value needs %q", c.Needs)
			}
			if c := resetTarget(t, n, policy.Target{Attributes: described{"user": "ana"}}, true); !slices.Equal(c.Needs, []string{"ip"}) {
				t.Errorf("a request without an address needs %q", c.Needs)
			}
			if c := resetTarget(t, n, policy.Target{Attributes: described{"user": "ana", "ip": "2001:db8::2"}}, false); c.Hint != "" || c.Decision.Remaining != 2 {
				t.Errorf("got %+v", c)
			}
			resetTarget(t, n, policy.Target{Attributes: ana}, true)
		}
		if decideIn(t, cluster[0], bob).Allowed {
			t.Error("another user was reset too")
		}
		exempt := policy.Target{Policy: "p", Attributes: described{"user": "ana", "ip": "10.0.0.1"}}
		if c := resetTarget(t, cluster[0], exempt, true); !strings.Contains(c.Hint, "exempts") {
			t.Errorf("the hint for an exempt request is %q", c.Hint)
		}
		if _, err := cluster[0].SetTargetOverride(exempt, blocked, 0); !errors.Is(err, policy.ErrInput) {
			t.Errorf("override of an exempt request: %v", err)
		}
	}, p)
}

func TestResetFindsACooldownWithoutUsage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := start(t, murmurate.Options{Alone: true, Policies: policies(t, policy.Policy{
			Name: "p", Key: []string{"attr:user"}, Limits: logOf(1, time.Second), Cooldown: policy.Cooldown{For: time.Hour},
		})})
		ana := described{"user": "ana"}
		exhaust(t, n, ana)
		time.Sleep(time.Minute)
		if decideIn(t, n, ana).Allowed {
			t.Fatal("no cooldown after the usage has expired")
		}
		resetTarget(t, n, policy.Target{Key: "ana"}, false)
		if !decideIn(t, n, ana).Allowed {
			t.Error("the cooldown goes on")
		}
	})
}

// Each tier and override here has a period of its own, and so a counter of its own.
func TestResetReachesTiersAndOverrides(t *testing.T) {
	t.Parallel()
	p := policy.Policy{
		Name: "p", Key: []string{"attr:user"}, Limits: logOf(1, time.Hour), Tiers: policy.Tiers{By: "attr:plan"},
		Overrides: []policy.Override{{CIDR: "192.0.2.0/24", Limits: logOf(1, 2*time.Hour)}},
	}
	requests := []described{{"user": "ana"}, {"user": "ana", "ip": "192.0.2.1"}, {"user": "ana", "ip": "10.0.0.1"}}
	for i := range limiter.MaxCharges + 2 { // more than fit in one call
		p.Tiers.Sets = append(p.Tiers.Sets, policy.TierSet{Name: fmt.Sprint("t", i), Limits: logOf(1, time.Duration(10+i)*time.Hour)})
		requests = append(requests, described{"user": "ana", "plan": fmt.Sprint("t", i)})
	}
	n := start(t, murmurate.Options{Alone: true, Policies: policies(t, p)})
	overrideNetwork(t, n, "10.0.0.0/8", policy.Override{Limits: logOf(1, 3*time.Hour)})
	fingerprint, _ := n.Fingerprint("p", "attr:user=ana")
	for _, target := range []policy.Target{{Key: "ana"}, {Key: fingerprint}, {Attributes: described{"user": "ana"}}, {Key: "ana"}} {
		for _, r := range requests {
			if got := exhaust(t, n, r); got != 1 {
				t.Fatalf("%v: %d admitted, want 1", r, got)
			}
		}
		// While the key has an override, the other counters are out of sight.
		if _, err := n.SetOverride("p", "ana", policy.Override{Limits: logOf(1, 4*time.Hour)}, 0); err != nil || exhaust(t, n, requests[0]) != 1 {
			t.Fatalf("the override's counter is not fresh (%v)", err)
		}
		resetTarget(t, n, target, false)
		if _, err := n.RemoveOverride("p", "ana"); err != nil {
			t.Fatal(err)
		}
	}
	exhaust(t, n, requests[len(requests)-1])
	resetTarget(t, n, policy.Target{Key: "ana"}, false) // found under one tier alone
}

func TestTargetsCoverTheFormerKey(t *testing.T) {
	t.Parallel()
	n := start(t, murmurate.Options{Alone: true, DataDir: t.TempDir(), Policies: policies(t, policy.Policy{
		Name: "p", Key: []string{"header:Authorization"},
		Limits: []limiter.Limit{{Algorithm: limiter.Quota, Count: 3, Period: time.Hour, Align: limiter.AlignFirst, Durable: true}},
	})})
	keys := []string{"header:authorization=bearer k", "header:authorization=Bearer k"}
	target := policy.Target{Policy: "p", Attributes: described{"Authorization": "bearer k"}}
	for _, key := range keys {
		if _, err := n.Allow(t.Context(), "p", key); err != nil {
			t.Fatal(err)
		}
	}
	named := target
	named.Limit = "p"
	resetTarget(t, n, named, false)
	for _, key := range keys {
		if d, err := n.Peek(t.Context(), "p", key); err != nil || d.Remaining != 3 {
			t.Errorf("%s has %d left (%v)", key, d.Remaining, err)
		}
	}
	stored, _ := n.Fingerprint("p", keys[0])
	if _, err := n.SetOverride("p", stored, blocked, 0); err != nil {
		t.Fatal(err)
	}
	if removed, err := n.RemoveTargetOverride(target); err != nil || !removed {
		t.Errorf("removed %v, %v", removed, err)
	}
}

func TestOverrideOfAnAddressCoversItsNetwork(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	n := start(t, murmurate.Options{Alone: true, Policies: policies(t,
		policy.Policy{Name: "p", Key: []string{"ip"}, Limits: logOf(5, time.Hour)},
		policy.Policy{Name: "keyless", Limits: logOf(5, time.Hour)},
	)})
	const addresses = 200
	for i := range addresses {
		for _, name := range []string{"p", "keyless"} {
			if _, err := n.SetOverride(name, fmt.Sprintf("2001:db8::%d", i+1), policy.Override{Limits: logOf(int64(100+i), time.Hour)}, 0); err != nil {
				t.Fatal(err)
			}
		}
	}
	if got := len(n.Overrides()); got != 1+addresses {
		t.Errorf("%d overrides, want one for the network and one for each explicit key", got)
	}
	for _, name := range []string{"p", "keyless"} {
		c, err := n.PeekTarget(t.Context(), policy.Target{Policy: name, Attributes: described{"ip": "2001:db8::ffff"}})
		if err != nil || c.Decision.Limit != 100+addresses-1 {
			t.Errorf("%s: a neighbour has the limit %d (%v)", name, c.Decision.Limit, err)
		}
	}
	if d, _ := n.Peek(t.Context(), "keyless", "2001:db8::1"); d.Limit != 100 {
		t.Errorf("an explicit key has the limit %d", d.Limit)
	}
}

func network(cidr string) policy.Target {
	return policy.Target{Policy: "p", Network: netip.MustParsePrefix(cidr)}
}

func overrideNetwork(t *testing.T, n *murmurate.Node, cidr string, o policy.Override) murmurate.RuntimeOverride {
	t.Helper()
	set, err := n.SetTargetOverride(network(cidr), o, 0)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestNetworkOverrides(t *testing.T) {
	t.Parallel()
	options := murmurate.Options{Alone: true, DataDir: t.TempDir(), Policies: policies(t,
		policy.Policy{Name: "p", Key: []string{"attr:user"}, Limits: logOf(5, time.Hour)},
		policy.Policy{Name: "other", Key: []string{"ip"}, Limits: logOf(5, time.Hour)},
	)}
	n := start(t, options)
	want := func(limits map[string]int64) {
		t.Helper()
		for ip, limit := range limits {
			if d := decideIn(t, n, described{"user": "u" + ip, "ip": ip}); d.Limit != limit {
				t.Errorf("%q has the limit %d, want %d", ip, d.Limit, limit)
			}
		}
	}
	sizes := make(map[string]murmurate.RuntimeOverride)
	for cidr, count := range map[string]int64{
		"0.0.0.0/0": 100, "198.0.0.0/8": 8, "198.51.100.0/24": 24, "198.52.100.0/24": 25, "198.51.100.77/32": 32, "2001:d00::/24": 624,
	} {
		set := overrideNetwork(t, n, cidr, policy.Override{Limits: logOf(count, time.Hour)})
		sizes[set.Network] = set
	}
	all := map[string]int64{
		"192.0.2.1": 100, "198.1.1.1": 8, "198.51.100.76": 24, "198.52.100.1": 25, "198.51.100.77": 32, "::ffff:198.51.100.77": 32,
		"2001:db8::1": 624, "2002::1": 5, "": 5,
	}
	want(all)
	if err := n.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	err := filepath.WalkDir(options.DataDir, func(path string, entry fs.DirEntry, err error) error {
		if data, _ := os.ReadFile(path); bytes.Contains(data, []byte("198.51")) || bytes.Contains(data, []byte{198, 51, 100, 77}) {
			t.Errorf("%s holds an address", entry.Name())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	n = start(t, options)
	want(all)
	if d, _ := n.Check(t.Context(), policy.Request{Policy: "other", Attributes: described{"ip": "198.1.1.1"}}); d.Limit != 5 {
		t.Errorf("another policy has the limit %d", d.Limit)
	}

	// A fingerprint changes or removes a network's override, and a key's own override wins.
	if set, err := n.SetOverride("p", sizes["ipv4/8"].Subject.String(), policy.Override{Limits: logOf(9, time.Hour)}, 0); err != nil || set.Network != "ipv4/8" {
		t.Errorf("set %+v, %v", set, err)
	}
	if _, err := n.SetOverride("p", "u192.0.2.1", policy.Override{Limits: logOf(7, time.Hour)}, 0); err != nil {
		t.Fatal(err)
	}
	for _, target := range []policy.Target{network("198.52.100.0/24"), {Policy: "p", Key: sizes["ipv4/32"].Subject.String()}} {
		if removed, err := n.RemoveTargetOverride(target); err != nil || !removed {
			t.Errorf("%v: removed %v, %v", target, removed, err)
		}
	}
	want(map[string]int64{"192.0.2.1": 7, "198.52.100.1": 9, "198.51.100.77": 24})
	if _, err := n.SetTargetOverride(network("198.51.100.1/24"), blocked, 0); !errors.Is(err, policy.ErrInput) {
		t.Errorf("a network with host bits: %v", err)
	}
	if _, err := n.ResetTarget(t.Context(), network("198.0.0.0/8")); !errors.Is(err, policy.ErrInput) {
		t.Errorf("the reset of a network: %v", err)
	}
}

func TestResetsAndNetworksAddNoAllocations(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector allocates")
	}
	n := start(t, murmurate.Options{Alone: true, Policies: policies(t, policy.Policy{
		Name: "p", Key: []string{"attr:user"}, Limits: []limiter.Limit{hourly(1 << 30)},
	})})
	request := described{"user": "ana", "ip": "192.0.2.1"}
	check := func() { decideIn(t, n, request) }
	before := testing.AllocsPerRun(200, check)
	overrideNetwork(t, n, "10.0.0.0/8", blocked)
	if err := n.ResetPolicy("p"); err != nil {
		t.Fatal(err)
	}
	if after := testing.AllocsPerRun(200, check); after > before {
		t.Errorf("%v allocations, and %v before", after, before)
	}
}
