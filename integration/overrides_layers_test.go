package integration

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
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

func burstOf(count int64) limiter.Limit {
	return limiter.Limit{Name: "burst", Algorithm: limiter.TokenBucket, Count: count, Period: time.Hour}
}

func dayOf(count int64) limiter.Limit {
	return limiter.Limit{Name: "day", Algorithm: limiter.FixedWindow, Count: count, Period: 24 * time.Hour, Align: limiter.AlignFirst}
}

func withLimits(limits ...limiter.Limit) policy.Override { return policy.Override{Limits: limits} }

func layerOf(o policy.Override) policy.Override {
	o.Layer = true
	return o
}

func replacing(o policy.Override) policy.Override {
	o.Replace = true
	return o
}

func raiseOf(limit string, add int64) policy.Override {
	return policy.Override{Changes: []policy.LimitChange{{Name: limit, Add: add}}}
}

// burstAndDay is a policy "api" by address, with a burst of 10 and 20 a day.
func burstAndDay(configured ...policy.Override) policy.Policy {
	return policy.Policy{Name: "api", Key: []string{"ip"}, Limits: []limiter.Limit{burstOf(10), dayOf(20)}, Overrides: configured}
}

// limitsOf describes what applies to a key, such as "burst=10 day=20".
func limitsOf(t *testing.T, n *murmurate.Node, key string) string {
	t.Helper()
	d, err := n.Peek(t.Context(), "api", key)
	if err != nil {
		t.Fatal(err)
	}
	if d.Source == limiter.SourceNone {
		return "unlimited"
	}
	if _, counted := d.Limits[0].Used(); !counted {
		return fmt.Sprint("blocked for ", d.RetryAfter)
	}
	var limits []string
	for _, l := range d.Limits {
		limits = append(limits, fmt.Sprintf("%s=%d", strings.TrimPrefix(l.Name, "api/"), l.Limit))
	}
	return strings.Join(limits, " ")
}

func wantLimitsOf(t *testing.T, when string, n *murmurate.Node, key, want string) {
	t.Helper()
	if got := limitsOf(t, n, key); got != want {
		t.Errorf("%s: %s has %s, want %s", when, key, got, want)
	}
}

func TestLayerKeepsThePermanentOverride(t *testing.T) {
	t.Parallel()
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		permanent := withLimits(burstOf(50), dayOf(1000))
		permanent.Note = "contract"
		created := time.Now()
		override(t, n, "k", permanent, 0)
		if d, _ := n.AllowN(t.Context(), "api", "k", 50); !d.Allowed {
			t.Fatal("denied under the permanent override")
		}
		time.Sleep(time.Second)
		set := override(t, n, "k", layerOf(withLimits(burstOf(500))), 2*time.Second)
		if set.Beneath == nil || set.Subject != set.Beneath.Subject || len(set.Replaced) > 0 {
			t.Errorf("set: %+v", set)
		}
		if d, _ := n.AllowN(t.Context(), "api", "k", 100); !d.Allowed || d.Limits[1].Remaining != 850 {
			t.Errorf("during the boost: %+v", d)
		}
		got, _, _ := n.Override("api", set.Subject.String())
		if b := got.Beneath; !got.Override.Layer || len(got.Override.Limits) != 1 || b == nil || b.Override.Note != "contract" || !b.Created.Equal(created) {
			t.Errorf("get: %+v on %+v", got, b)
		}
		if all := n.Overrides(); len(all) != 2 || !all[0].Override.Layer || all[1].Override.Layer || all[0].Subject != all[1].Subject {
			t.Errorf("list: %+v", all)
		}
		if err := n.SetPolicies(policies(t, burstAndDay())); err != nil {
			t.Fatal(err)
		}
		wantLimitsOf(t, "after a reload", n, "k", "burst=500 day=1000")
		time.Sleep(2*time.Second + 20*time.Millisecond)
		wantLimitsOf(t, "after the boost", n, "k", "burst=50 day=1000")
		if was, err := n.RemoveOverrideLayer(policy.Target{Policy: "api", Key: "k"}); was || err != nil {
			t.Errorf("removing an expired layer: %v, %v", was, err)
		}
		if all := n.Overrides(); len(all) != 1 || !all[0].Created.Equal(created) {
			t.Errorf("after the boost: %+v", all)
		}
	}, burstAndDay())
}

func TestSetReportsWhatItReplaced(t *testing.T) {
	t.Parallel()
	n := alone(t, burstAndDay())
	for i, c := range []struct {
		key  string
		o    policy.Override
		want []string // the notes of the replaced overrides, which are their indexes
	}{
		{"192.0.2.1", replacing(blocked), nil},
		{"ip=192.0.2.1/32", unlimited, nil},
		{"192.0.2.1", blocked, nil},
		{"192.0.2.1", unlimited, []string{"1"}},
		{"ip=192.0.2.1/32", replacing(unlimited), []string{"3", "2", "0"}},
	} {
		c.o.Note = fmt.Sprint(i)
		var got []string
		for _, replaced := range override(t, n, c.key, c.o, time.Hour).Replaced {
			got = append(got, replaced.Override.Note)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("set %d replaced %v, want %v", i, got, c.want)
		}
	}
	if all := n.Overrides(); len(all) != 1 {
		t.Errorf("left: %+v", all)
	}
}

func TestInvalidLayersAndNotesAreRefused(t *testing.T) {
	t.Parallel()
	n := alone(t, burstAndDay())
	if _, err := n.SetOverride("api", "k", layerOf(blocked), 0); !errors.Is(err, policy.ErrInput) {
		t.Errorf("a layer without expiry: %v", err)
	}
	if _, err := policy.NewSet(burstAndDay(policy.Override{Key: "k", Blocked: true, Layer: true})); err == nil {
		t.Error("a configured layer was accepted")
	}
	for _, note := range []string{strings.Repeat("a", 201), "a\nb", "\x1b[2J", "\u009b", "\u202e", "\u2028", "\xff"} {
		if _, err := n.SetOverride("api", "k", policy.Override{Blocked: true, Note: note}, 0); !errors.Is(err, policy.ErrInput) {
			t.Errorf("note %q: %v", note, err)
		}
	}
	override(t, n, "k", policy.Override{Blocked: true, Note: strings.Repeat("語", 200)}, 0)
}

// The other limits of an unlimited key stay lifted, whatever their kind.
func TestLayerOnAnUnlimitedKey(t *testing.T) {
	t.Parallel()
	p := burstAndDay(policy.Override{Key: "k", Unlimited: true})
	p.Limits = append(p.Limits, limiter.Limit{Name: "slots", Algorithm: limiter.Concurrency, Count: 1, Period: time.Minute})
	p.Counts = []policy.CountFrom{{Limit: "day", From: "attr:plan", Max: 100}}
	n := alone(t, p)
	override(t, n, "k", layerOf(withLimits(burstOf(90))), time.Hour)
	for i, want := range []bool{true, true, true, false} {
		g, err := n.Grant(t.Context(), policy.Request{Policy: "api", Key: "k", Cost: 30, Attributes: visitor{plan: "5"}})
		if err != nil || g.Decision.Allowed != want {
			t.Errorf("request %d: %+v, %v", i, g.Decision, err)
		}
	}
}

// A layer on an unlimited key has fewer limits than the policy, so their positions differ.
func TestLayerOmitsALimitWithoutACost(t *testing.T) {
	t.Parallel()
	p := burstAndDay(policy.Override{Key: "k", Unlimited: true})
	p.Limits[1].Unit = limiter.Tokens
	n := alone(t, p)
	override(t, n, "k", layerOf(withLimits(burstOf(90))), time.Hour)
	for _, attributes := range []policy.Attributes{nil, visitor{}} {
		d, err := n.Check(t.Context(), policy.Request{Policy: "api", Key: "k", Attributes: attributes})
		if err != nil || !d.Allowed || len(d.Limits) != 1 {
			t.Errorf("got %+v and %v, want an admission by one limit", d, err)
		}
	}
}

// modelOverride is an override in the model of TestLayersAgainstAModel.
type modelOverride struct {
	policy.Override
	expires time.Time // zero: never
}

func (o *modelOverride) hasExpired(at time.Time) bool {
	return !o.expires.IsZero() && !o.expires.After(at)
}

// modelTarget has the overrides of a key or a network.
type modelTarget struct {
	layers           []modelOverride // the newest first
	base, configured modelOverride
}

// addLayer also drops the layers that o hides for the rest of their time.
func (m *modelTarget) addLayer(o modelOverride) {
	isHidden := func(old modelOverride) bool {
		hides := old.Blocked == o.Blocked && old.Unlimited == o.Unlimited && !old.expires.After(o.expires)
		for _, l := range old.Limits {
			hides = hides && slices.ContainsFunc(o.Limits, func(own limiter.Limit) bool { return own.Name == l.Name })
		}
		for _, c := range old.Changes {
			hides = hides && slices.ContainsFunc(o.Limits, func(own limiter.Limit) bool { return own.Name == c.Name })
		}
		return hides
	}
	m.layers = slices.Insert(slices.DeleteFunc(m.layers, isHidden), 0, o)
}

// modelLimits is limitsOf at a given time, for overrides in order of precedence.
func modelLimits(overrides []modelOverride, at time.Time) string {
	counts := map[string]int64{}
	added := map[string]int64{}
	rest := map[string]int64{"burst": 10, "day": 20}
	for _, o := range overrides {
		if (!o.Blocked && !o.Unlimited && !o.SetsLimits()) || o.hasExpired(at) {
			continue
		}
		if o.Blocked {
			return "blocked"
		}
		for _, l := range o.Limits {
			if counts[l.Name] == 0 {
				counts[l.Name] = l.Count
			}
		}
		for _, c := range o.Changes {
			if counts[c.Name] == 0 {
				added[c.Name] += c.Add
			}
		}
		if o.Unlimited {
			rest = nil
		}
		if o.Unlimited || !o.Layer {
			break
		}
	}
	var limits []string
	for _, name := range []string{"burst", "day"} {
		if count := cmp.Or(counts[name], rest[name]); count > 0 {
			limits = append(limits, fmt.Sprintf("%s=%d", name, count+added[name]))
		}
	}
	return cmp.Or(strings.Join(limits, " "), "unlimited")
}

// modelBlock returns how long a block lasts from now.
func modelBlock(overrides []modelOverride, now time.Time) time.Duration {
	wait := limiter.Never
	for _, o := range overrides {
		if left := o.expires.Sub(now); left > 0 && (wait < 0 || left < wait) && modelLimits(overrides, o.expires) != "blocked" {
			wait = left
		}
	}
	return wait
}

// Overrides and layers of a key and two networks come and go on top of a configured one.
func TestLayersAgainstAModel(t *testing.T) {
	t.Parallel()
	const key = "10.1.2.3"
	targets := []policy.Target{
		{Policy: "api", Key: key},
		{Policy: "api", Network: netip.MustParsePrefix("10.1.2.0/24")},
		{Policy: "api", Network: netip.MustParsePrefix("10.1.0.0/16")},
	}
	for seed := range uint64(testkit.Pick(t, 3, 30)) {
		random := rand.New(rand.NewPCG(seed, 1))
		effect := func() policy.Override {
			burst := burstOf(100 + random.Int64N(900))
			day := dayOf(100 + random.Int64N(900))
			return []policy.Override{blocked, unlimited, withLimits(burst), withLimits(day), withLimits(burst, day)}[random.IntN(5)]
		}
		state := make([]modelTarget, len(targets))
		var configured []policy.Override
		switch o := effect(); seed % 3 {
		case 1:
			o.Key = key
			state[0].configured.Override = o
			configured = append(configured, o)
		case 2:
			o.CIDR = "10.0.0.0/8"
			state[2].configured.Override = o
			configured = append(configured, o)
		}
		testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
			for step := range 150 {
				i := random.IntN(len(targets))
				life := time.Duration(1+random.IntN(8)) * time.Second
				m := &state[i]
				m.layers = slices.DeleteFunc(m.layers, func(o modelOverride) bool { return o.hasExpired(time.Now()) })
				var err error
				switch choice := random.IntN(10); choice {
				case 0:
					m.layers = nil
					m.base = modelOverride{Override: effect()}
					_, err = n.SetTargetOverride(targets[i], m.base.Override, 0)
				case 1:
					m.layers = nil
					m.base = modelOverride{effect(), time.Now().Add(life)}
					_, err = n.SetTargetOverride(targets[i], replacing(m.base.Override), life)
				case 2:
					m.layers = m.layers[min(1, len(m.layers)):]
					_, err = n.RemoveOverrideLayer(targets[i])
				case 3:
					m.layers = nil
					m.base = modelOverride{}
					_, err = n.RemoveTargetOverride(targets[i])
				default:
					o := effect()
					if choice < 6 {
						o = raiseOf("day", 1+random.Int64N(50))
					}
					m.addLayer(modelOverride{layerOf(o), time.Now().Add(life)})
					_, err = n.SetTargetOverride(targets[i], o, life)
				}
				synctest.Sleep(time.Duration(random.IntN(2)) * time.Second)
				var model []modelOverride
				for _, m := range state {
					model = append(append(model, m.layers...), m.base, m.configured)
				}
				want := modelLimits(model, time.Now())
				if want == "blocked" {
					want = fmt.Sprint("blocked for ", modelBlock(model, time.Now()))
				}
				if got := limitsOf(t, n, key); got != want || err != nil {
					t.Fatalf("seed %d, step %d: %s, want %s (%v)\n%+v", seed, step, got, want, err, model)
				}
			}
		}, burstAndDay(configured...))
	}
}

func TestLayersAndNotesSurviveRestartsAndRestores(t *testing.T) {
	t.Parallel()
	o := testcluster.Options{Policies: []policy.Policy{burstAndDay()}}
	permanent := withLimits(burstOf(50), dayOf(1000))
	layer := layerOf(withLimits(burstOf(500)))
	permanent.Note = "contract"
	layer.Note = "launch"
	var created time.Time
	wantBoth := func(t *testing.T, when string, n *murmurate.Node) {
		t.Helper()
		wantLimitsOf(t, when, n, "k", "burst=500 day=1000")
		got, _, _ := n.Override("api", "k")
		if b := got.Beneath; got.Override.Note != "launch" || !got.Created.Equal(created) || b == nil || b.Override.Note != "contract" || !b.Created.Equal(created) {
			t.Errorf("%s: %+v on %+v", when, got, b)
		}
	}
	dirs := []string{t.TempDir(), t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, o)
		n1 := c.Start("n1", testcluster.NodeOptions{DataDir: dirs[0]})
		n2 := c.Start("n2", testcluster.NodeOptions{DataDir: dirs[1]})
		together(c)
		created = time.Now().Truncate(time.Millisecond)
		override(t, n1.Node, "k", permanent, 0)
		override(t, n1.Node, "k", layer, time.Minute)
		time.Sleep(reach)
		wantBoth(t, "on another node", n2.Node)
		file := backUp(t, n2)

		c.Kill("n1")
		c.Kill("n2")
		n1 = c.Restart("n1")
		n2 = c.Restart("n2")
		together(c)
		wantBoth(t, "after a restart", n2.Node)

		if _, err := n1.RemoveOverride("api", "k"); err != nil {
			t.Fatal(err)
		}
		wantTally(t, "both missing", restore(t, n1, file).Overrides, 2, 0, 0)
		wantBoth(t, "after a restore", n2.Node)

		if _, err := n1.RemoveOverrideLayer(policy.Target{Policy: "api", Key: "k"}); err != nil {
			t.Fatal(err)
		}
		wantTally(t, "the layer missing", restore(t, n1, file).Overrides, 1, 1, 0)

		override(t, n1.Node, "k", permanent, 0)
		report := restore(t, n1, file)
		wantTally(t, "the layer replaced", report.Overrides, 0, 2, 0)
		wantLimitsOf(t, "the layer replaced", n2.Node, "k", "burst=50 day=1000")

		if _, err := n1.RemoveOverride("api", "k"); err != nil {
			t.Fatal(err)
		}
		override(t, n1.Node, "k", layerOf(withLimits(burstOf(7))), time.Minute)
		wantTally(t, "another layer", restore(t, n1, file).Overrides, 1, 1, 0)
		wantLimitsOf(t, "another layer", n2.Node, "k", "burst=7 day=1000")
		time.Sleep(time.Minute + reach)
		wantLimitsOf(t, "in the end", n2.Node, "k", "burst=50 day=1000")
	})
}

func TestCheckUnderALayerAllocatesNoMore(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector allocates")
	}
	configured := withLimits(dayOf(1e9))
	configured.Key = "layered"
	p := burstAndDay(configured)
	n := alone(t, p)
	override(t, n, "layered", layerOf(withLimits(burstOf(1e9))), time.Hour)
	override(t, n, "blocked", layerOf(blocked), time.Hour)
	override(t, n, "banned", blocked, 0)
	allocations := func(key string) float64 {
		return testing.AllocsPerRun(100, func() { _, _ = n.Allow(t.Context(), "api", key) })
	}
	for key, like := range map[string]string{"layered": "plain", "blocked": "banned"} {
		if got, want := allocations(key), allocations(like); got > want {
			t.Errorf("%s: %v allocations, and %v for %s", key, got, want, like)
		}
	}
}
