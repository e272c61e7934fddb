package faults

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/timing"
)

const (
	// sideRate is how many checks a second each side of a network split gets, by each policy.
	sideRate = 150
	// cutLimit is how often a key is admitted, and cutFactor how many times as
	// often it is asked on each side. Shares would not divide a limit of 10 or less.
	cutLimit, cutFactor = 15, 10
	// healWithin is how soon after a split all agree again.
	healWithin = 10 * time.Second
)

// cut is one way in which a network falls apart.
type cut struct {
	name  string
	sides []int // how many nodes are on each
	// deaf are the sides that do not hear each other: what goes from the first of
	// a pair to the second is dropped.
	deaf [][2]int
	// overtime is how much longer than usual a check may take, because a member that still answers has it.
	overtime time.Duration
}

var cuts = []cut{
	{name: "in two", sides: []int{2, 3}, deaf: [][2]int{{0, 1}, {1, 0}}},
	{name: "in three", sides: []int{2, 2, 1}, deaf: [][2]int{{0, 1}, {1, 0}, {0, 2}, {2, 0}, {1, 2}, {2, 1}}},
	{name: "one way", sides: []int{2, 3}, deaf: [][2]int{{0, 1}}},
	// The middle hears all, so checks wait until the majority has chosen a side.
	{name: "not transitive", sides: []int{2, 1, 2}, deaf: [][2]int{{0, 2}, {2, 0}}, overtime: 800 * time.Millisecond},
}

// onCut are the policies of a split, and how many times the limit all sides together may
// admit.
var onCut = []struct {
	name string
	most float64
}{{"available", 1.5}, {"conserve", 1}}

// unnoticed is what those who ask admit by themselves in the first moment of a split, as
// a part of the limit, if the policy lets them.
const unnoticed = 1

// outcome is what came of a split for one policy.
type outcome struct {
	policy string
	most   float64
	sides  []*harness.Tally
	keys   []string
	healed time.Time     // the end of the split
	agreed time.Duration // from the end of the split until all nodes agreed
}

// due is what the limit admits of all keys together.
func (o *outcome) due() int { return cutLimit * len(o.keys) }

// admitted is what all sides together have let through.
func (o *outcome) admitted() (total int) {
	for _, side := range o.sides {
		total += side.Admitted()
	}
	return total
}

func (o *outcome) report() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: admitted %d where %d are due, %.2f times; all agreed after %v", o.policy, o.admitted(), o.due(),
		float64(o.admitted())/float64(o.due()), o.agreed.Round(10*time.Millisecond))
	for i, side := range o.sides {
		fmt.Fprintf(&b, "\n  side %d: %4d of %d, decided by %v, %d failed, slowest %v, stood still %v", i+1, side.Admitted(), side.Checks(),
			side.Sources, len(side.Failed), side.Slowest.Round(100*time.Microsecond), side.Stood.Round(time.Millisecond))
	}
	return b.String()
}

// bridgedCluster is a cluster with one node on each host of a bridge.
type bridgedCluster struct {
	*harness.Bridge
	*harness.Cluster
}

// suffer cuts the network for so long. Each side has clients of its own, who all
// ask for the same keys, which nobody has asked for before.
func (b *bridgedCluster) suffer(t *testing.T, c cut, lasts time.Duration) []*outcome {
	t.Helper()
	keys := harness.NumberedKeys(int(sideRate*lasts.Seconds()) / (cutLimit * cutFactor))
	for i := range keys {
		keys[i] = c.name + " " + keys[i]
	}
	// A few random keys can all belong to a node that every side still reaches.
	keys[0] = b.keyOfLastNode(keys[0])

	var sides [][]*harness.Node
	for _, size := range c.sides {
		from := len(slices.Concat(sides...))
		sides = append(sides, b.Nodes[from:from+size])
	}
	var drops []harness.Way
	for _, pair := range c.deaf {
		drops = append(drops, harness.Between(sides[pair[0]], sides[pair[1]])...)
	}
	b.Drop(t, drops...)
	loads := make([][]*harness.Traffic, len(onCut))
	for _, side := range sides {
		for i, policy := range onCut {
			traffic := &harness.Traffic{PerSecond: sideRate, Keys: keys, Body: `{"policy":"` + policy.name + `","key":%q}`}
			traffic.ProbeTimeout = harness.Patience // no node ends, so every stall can be measured
			traffic.Start(t, side...)
			loads[i] = append(loads[i], traffic)
		}
	}
	time.Sleep(lasts) // which is what a split does
	b.Drop(t)
	healed := time.Now()
	testkit.Eventually(t, "all nodes to agree", func() bool { return harness.Agreed(b.Nodes) })
	agreed := time.Since(healed)
	outcomes := make([]*outcome, len(onCut))
	for i, policy := range onCut {
		outcomes[i] = &outcome{policy: policy.name, most: policy.most, keys: keys, healed: healed, agreed: agreed}
		for _, traffic := range loads[i] {
			outcomes[i].sides = append(outcomes[i].sides, traffic.Stop())
		}
	}
	return outcomes
}

// keyOfLastNode returns a key with the prefix that the last node owns under both policies.
// Every cut separates that node from some other.
func (b *bridgedCluster) keyOfLastNode(prefix string) string {
	n := b.Nodes[len(b.Nodes)-1]
	owns := func(policy, key string) bool {
		return n.StatusOf("?policy="+policy+"&key="+url.QueryEscape(key)).Owner == n.Name
	}
	for i := range 1000 {
		key := fmt.Sprint(prefix, "-", i)
		if owns("available", key) && owns("conserve", key) {
			return key
		}
	}
	n.T.Fatalf("%s owns no key", n.Name)
	return ""
}

// cutsFor has the network fall apart in every way. within is the wait for an owner
// and some time for the way there and back.
func cutsFor(t *testing.T, lasts, within time.Duration) {
	b := &bridgedCluster{Bridge: harness.NewBridge(t, 5)}
	b.Cluster = harness.StartCluster(t, harness.ClusterOptions{Size: 5, Config: cutConfig, Each: b.Place})
	for _, c := range cuts {
		t.Run(c.name, func(t *testing.T) {
			outcomes := b.suffer(t, c, lasts)
			longest := max(within+c.overtime, waitAmongBusyNodes(outcomes))
			for _, o := range outcomes {
				t.Log(o.report())
				o.check(t, lasts, longest)
				b.remember(t, o)
				b.requireWhole(t, o)
			}
		})
	}
}

// waitAmongBusyNodes returns the documented wait for a silent owner, given the longest delay that the
// callers saw at any node. It is 0 if all nodes were idle.
func waitAmongBusyNodes(outcomes []*outcome) time.Duration {
	var delay time.Duration
	for _, o := range outcomes {
		for _, side := range o.sides {
			delay = max(delay, side.Stood)
		}
	}
	if delay < overload.MinDelay {
		return 0
	}
	return timing.BusyDeadline + min(timing.Slack(delay, 0), timing.Overtime)
}

// check holds the outcome against what is promised.
func (o *outcome) check(t *testing.T, lasts, within time.Duration) {
	t.Helper()
	if o.agreed > healWithin {
		t.Errorf("the nodes agreed %v after the split", o.agreed)
	}
	missedOwners := func(side *harness.Tally) bool {
		return side.Sources["share"]+side.Sources["standby"]+side.Sources["fail_closed"] > 0
	}
	if !slices.ContainsFunc(o.sides, missedOwners) {
		t.Errorf("%s: the split had no effect: the owners decided every check", o.policy)
	}
	most := o.most * float64(o.due())
	if o.most > 1 {
		// Who is asked in the first 0.3 s, of all the time that a key is asked for.
		most += unnoticed * float64(o.due()) * min(1, 2/lasts.Seconds())
	}
	if float64(o.admitted()) > most {
		t.Errorf("%s: admitted %d, at most %.0f; by side: %s", o.policy, o.admitted(), most, o.excessive())
	}
	for i, side := range o.sides {
		for _, err := range side.Failed[:min(len(side.Failed), 5)] {
			t.Errorf("side %d: %v", i+1, err)
		}
		for _, late := range side.Late {
			if late.Took > o.longestWait(late.Began, within)+side.Stood {
				t.Errorf("side %d took %v to answer, from %v after the split's end", i+1, late.Took, late.Began.Sub(o.healed))
				break
			}
		}
		if side.Admitted() == 0 && len(o.keys) >= 20 {
			t.Errorf("%s: side %d admitted nothing", o.policy, i+1)
		}
	}
}

// longestWait returns how long a check may take that began then, given the bound during the split.
//
// When the split ends, an owner can answer its callers while its dial to the standby, which began just
// before, has yet to time out. A conserved check needs that standby, and waits for an owner that answers.
func (o *outcome) longestWait(began time.Time, within time.Duration) time.Duration {
	meetsTheEnd := began.Add(within).After(o.healed)
	if o.policy == "conserve" && meetsTheEnd {
		return within + timing.DialTimeout
	}
	return within
}

// excessive lists some keys that were admitted too often, by side.
func (o *outcome) excessive() string {
	var list []string
	for _, key := range o.keys {
		sum := 0
		by := make([]string, len(o.sides))
		for i, side := range o.sides {
			sum += side.Keys[key].Admitted
			by[i] = strconv.Itoa(side.Keys[key].Admitted)
		}
		if float64(sum) > o.most*cutLimit && len(list) < 10 {
			list = append(list, key+": "+strings.Join(by, "+"))
		}
	}
	return strings.Join(list, ", ")
}

// remember checks that what all sides have admitted counts when they are together. With
// on_cut: available that leaves out what an owner has admitted in the first moment,
// after its last word to its standby.
func (b *bridgedCluster) remember(t *testing.T, o *outcome) {
	t.Helper()
	var forgotten []string
	most := 0 // units
	if o.most > 1 {
		most = max(cutLimit, o.due()/50)
	}
	defer func() {
		if t.Failed() {
			t.Log("not all counts: ", forgotten)
		}
	}()
	testkit.Eventually(t, "what was admitted to count", func() bool {
		units := 0
		forgotten = nil
		for _, key := range o.keys {
			admitted := 0
			for _, side := range o.sides {
				admitted += side.Keys[key].Admitted
			}
			a := b.Nodes[0].Check(fmt.Sprintf(`{"policy":%q,"key":%q,"peek":true}`, o.policy, key))
			if missing := int(a.Remaining) - max(0, cutLimit-admitted); missing > 0 {
				units += missing
				forgotten = append(forgotten, fmt.Sprintf("%s: admitted %d, and %d of %d remain", key, admitted, a.Remaining, cutLimit))
			}
		}
		return units <= most
	})
}

// requireWhole waits until a new key could have its whole limit through every node.
func (b *bridgedCluster) requireWhole(t *testing.T, o *outcome) {
	t.Helper()
	for _, n := range b.Nodes {
		body := fmt.Sprintf(`{"policy":%q,"key":%q,"cost":%d,"peek":true}`, o.policy, "unused "+n.Name, cutLimit)
		testkit.Eventually(t, n.Name+" to serve the whole limit", func() bool {
			a, _ := harness.Check(n.HTTP, body)
			return a.Allowed && a.Exact()
		})
	}
}

// cutConfig counts from the first call on, so that the time of day makes no
// difference. It sets evict_after, so that a minority keeps to its shares in a long split.
var cutConfig = fmt.Sprintf(`cluster: {evict_after: 10m}
policies:
  - name: available
    limits: [{algorithm: fixed_window, rate: %d/24h, align: first}]
  - name: conserve
    on_cut: conserve
    limits: [{algorithm: fixed_window, rate: %[1]d/24h, align: first}]
`, cutLimit)

// Whatever way the network falls apart, each side goes on answering, and all
// find each other again by themselves. The test is not parallel, because other
// tests would make its nodes busy, and busy nodes notice a split later.
func TestCuts(t *testing.T) {
	testkit.FullOnly(t)
	cutsFor(t, 2*time.Second, time.Second)
}

func TestLongCuts(t *testing.T) {
	harness.Long(t)
	cutsFor(t, 30*time.Second, time.Second)
}
