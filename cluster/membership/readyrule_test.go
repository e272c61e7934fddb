package membership

import (
	"strings"
	"testing"
	"time"
)

func TestWaitsFor(t *testing.T) {
	t.Parallel()
	const (
		ready       = ""
		dns         = "waiting at most 45s for DNS to list this node or a running one: peers"
		members     = "waiting at most 45s for members that may have counts on their disks: n2, n3"
		counters    = "waiting for the counters"
		connections = "waiting for connections"
		view        = "waiting for the view"
	)
	type change func(*startFacts)
	after := func(running time.Duration) change {
		return func(f *startFacts) {
			f.running = running
			f.activeFor = running - aloneTimeout
			f.foundFor = f.activeFor
		}
	}
	foundAgo := func(d time.Duration) change { return func(f *startFacts) { f.foundFor = d } }
	staleName := func(f *startFacts) { f.doubtfulNames = []string{"peers"} }
	diskMisses := func(f *startFacts) { f.missingMembers = []string{"n2", "n3"} }
	metClient := func(f *startFacts) { f.contacted = true }
	joined := func(f *startFacts) {
		f.contacted = true
		f.seesOwner = true
		f.reachesSome = true
	}
	unsettled := func(f *startFacts) { f.settled = false }
	inactive := func(f *startFacts) { f.active = false }
	blocked := func(f *startFacts) { f.fault = "a blocked port" }
	connecting := func(f *startFacts) { f.reachesAll = false }
	changing := func(f *startFacts) { f.steadyView = false }
	justBefore := after(peerTimeout - time.Millisecond)

	for name, c := range map[string]struct {
		changes []change
		want    string
	}{
		"alone, with plain addresses or a name that lists it": {nil, ready},
		"not active yet": {[]change{inactive}, "joining"},

		"stale name":                           {[]change{staleName}, dns},
		"stale name, just before the bound":    {[]change{staleName, justBefore}, dns},
		"stale name, at the bound":             {[]change{staleName, after(peerTimeout)}, ready},
		"stale name, but it has met an owner":  {[]change{staleName, joined}, ready},
		"stale name, and it has met no owner":  {[]change{staleName, metClient}, dns},
		"stale name, and members are missing":  {[]change{staleName, diskMisses}, members},
		"missing members":                      {[]change{diskMisses}, members},
		"missing members, although it met one": {[]change{diskMisses, joined, justBefore}, members},
		"missing members, at the bound":        {[]change{diskMisses, unsettled, after(peerTimeout), foundAgo(0)}, ready},

		"the bound does not excuse a fault":       {[]change{staleName, blocked, after(time.Hour)}, "a blocked port"},
		"the bound does not make a node active":   {[]change{staleName, inactive, after(time.Hour)}, "joining"},
		"peers found late must still be joined":   {[]change{joined, unsettled, after(31 * time.Second), foundAgo(time.Second)}, counters},
		"peers found just in time must be joined": {[]change{joined, unsettled, after(peerTimeout), foundAgo(time.Second)}, counters},
		"counters that never arrive":              {[]change{joined, unsettled, after(aloneTimeout + settleTimeout)}, ready},

		"a session is not up yet":     {[]change{joined, connecting}, connections},
		"a session stays down":        {[]change{joined, connecting, after(aloneTimeout + viewTimeout)}, ready},
		"no session comes up":         {[]change{metClient, connecting, after(aloneTimeout + viewTimeout)}, connections},
		"the view has just changed":   {[]change{joined, changing}, view},
		"the view keeps changing":     {[]change{joined, changing, after(aloneTimeout + viewTimeout)}, ready},
		"a lone node has no view yet": {[]change{changing}, ready},
	} {
		facts := startFacts{running: aloneTimeout, active: true, settled: true, steadyView: true, reachesAll: true}
		for _, apply := range c.changes {
			apply(&facts)
		}
		got := facts.waitsFor()
		if !strings.HasPrefix(got, c.want) || (c.want == ready && got != ready) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
