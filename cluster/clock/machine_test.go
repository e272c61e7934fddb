package clock

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func right(count int) []time.Duration { return make([]time.Duration, count) }

// requireError requires that the window time of all nodes is ahead of the true time by want.
func requireError(t *testing.T, w *world, want, within time.Duration) {
	t.Helper()
	for _, n := range w.nodes {
		if got := w.windowError(n); (got - want).Abs() > within {
			t.Errorf("%s is off by %v, want %v", n.Name, got, want)
		}
	}
}

func requireReport(t *testing.T, n *node, want string) {
	t.Helper()
	if got := n.last.Report; !strings.Contains(got, want) || (got == "") != (want == "") {
		t.Errorf("%s reports %q, want %q", n.Name, got, want)
	}
}

func TestStartingTime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		clocks  []time.Duration
		founded int64
	}{
		"the median":                        {clocks: []time.Duration{-time.Hour, 0, time.Hour}},
		"the earlier of two":                {clocks: []time.Duration{0, time.Hour}},
		"not from before the cluster":       {clocks: []time.Duration{0, -2 * day}, founded: int64(today - day)},
		"not 1970, even if most show it":    {clocks: []time.Duration{0, time.Hour - today, time.Hour - today}},
		"not 2000, where some clocks start": {clocks: []time.Duration{0, -27 * year}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(1)
			for _, wrong := range c.clocks {
				w.start(0, wrong).founded = c.founded
			}
			w.settle()
			requireError(t, w, 0, time.Second)
		})
	}
}

func TestNewcomersTakeTheClustersTime(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	founder := w.form(0, time.Hour)[0]
	w.join(founder, 0, false)
	w.join(founder, 0, false)
	requireError(t, w, time.Hour, time.Second)
	requireReport(t, founder, "the clock of n1 is 1h0m0s ahead")
	requireReport(t, founder, "the cluster's time for windows is 1h0m0s ahead")

	w.pass(1000 * time.Second)
	requireError(t, w, time.Hour-time.Second, 10*time.Millisecond)
}

func TestNewcomerDoesNotTake1970(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	members := w.form(0, time.Hour-today, time.Hour-today)
	w.join(members[0], 0, false)
	requireError(t, w, 0, time.Second)

	// Their clocks are the majority, but nobody slews towards them.
	w.pass(day)
	requireError(t, w, 0, time.Second)
}

func TestDriftGoesToTheMedian(t *testing.T) {
	t.Parallel()
	for _, rate := range []time.Duration{80 * time.Millisecond, -80 * time.Millisecond} {
		w := newWorld(1)
		members := w.form(0, right(3)...)
		for range 300 {
			w.pass(time.Second)
			clocks := &members[0].clocks
			clocks.Mono += rate
			clocks.Window += rate
			clocks.System += rate
			w.exchange()
		}
		requireError(t, w, 0, 1100*time.Millisecond)
	}
}

func TestMinorityIgnoresDrift(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	members := w.form(0, right(5)...)
	members[0].side = 1
	members[1].side = 1
	w.pass(time.Minute)
	members[0].clocks.Window -= 1500 * time.Millisecond
	w.setClock(members[0], -time.Hour)
	w.settle()
	if off := w.windowError(members[1]); off.Abs() > 10*time.Millisecond {
		t.Errorf("the right one of two nodes is off by %v", off)
	}
}

func TestStrangersDoNotOutvoteAMemberThatIsCutOff(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	members := w.form(0, right(3)...)
	w.form(1, 10*year, 10*year)
	members[0].side = 1
	w.pass(time.Minute)
	w.settle()
	if off := w.windowError(members[0]); off.Abs() > time.Second {
		t.Errorf("the member is off by %v", off)
	}
}

// The node that restarted cannot know which of the two clocks is wrong, until that is corrected.
func TestReturnsToTheTimeThatTheClocksConfirm(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	members := w.form(0, right(2)...)
	members[1].suspended = true
	w.pass(8 * time.Hour)
	w.stop(members[0])
	w.admit(members[0].founded, w.start(0, 0))
	members[1].suspended = false
	w.settle()
	requireError(t, w, -8*time.Hour, time.Second)

	w.pass(15 * time.Second)
	w.setClock(members[1], 0)
	w.settle()
	requireError(t, w, 0, time.Second)
}

// A client's receipts must have the owners' time, whether that is right or not.
func TestClientFollowsOwnersThatRestarted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, after time.Duration }{
		"with the right time": {before: year},
		"in 1970":             {after: time.Hour - today},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(1)
			old := w.form(0, c.before)[0]
			client := w.join(old, c.before, true)
			w.stop(old)
			w.pass(time.Minute)
			w.admit(old.founded, w.start(0, c.after))
			w.settle()
			requireError(t, w, c.after, time.Second)
			requireReport(t, client, "the clock of n2 is "+aheadOrBehind(c.before-c.after))
		})
	}
}

// The clocks of the two owners and the two strangers are tied, so the earlier time wins. The clock of an
// owner that has just left must not break that tie at a client.
func TestClientIgnoresTheClockOfAnOwnerThatHasLeft(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	members := w.form(0, right(3)...)
	client := w.join(members[0], 0, true)
	w.setClock(members[2], 10*year)
	w.exchange()
	w.stop(members[2])
	w.exchange()

	w.afterStep = func(*node) {
		if off := w.windowError(client); off.Abs() > time.Second {
			t.Fatalf("the client is off by %v", off)
		}
	}
	w.form(1, time.Hour, time.Hour)
	w.heal()
	w.settle()
}

func TestClientsSkewIsThatOfItsLatestAnswer(t *testing.T) {
	t.Parallel()
	var client Machine
	answer := func(owner string, at, wrong time.Duration) time.Duration {
		now := Clocks{Mono: today + at, Window: today + at, System: today + at}
		client.NoteAnswer(owner, Stamp{Window: now.Window, System: now.System + wrong, Established: 1, Timeline: 1}, now.Mono, now.Mono)
		client.Step(now, Cluster{Client: true, Votes: map[string]bool{"n1": true, "n2": true}})
		return client.LargestSkew(now)
	}
	if got := answer("n1", 0, -7*time.Second); got != 7*time.Second {
		t.Errorf("the skew is %v after an answer with a wrong clock, want 7s", got)
	}
	if got := answer("n2", 5*time.Second, 0); got != 0 {
		t.Errorf("the skew is %v after an answer with the right clock, want 0", got)
	}
}

func TestSlowAnswerDoesNotPutANodeAhead(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	member := w.form(0, 0)[0]
	n := w.start(0, -time.Hour)
	n.NoteAnswer(member.Name, member.stamp(), n.clocks.Mono-8*time.Second, n.clocks.Mono)
	w.step(n)
	requireError(t, w, 0, 10*time.Millisecond)
}

func TestSuspendedClocksAreTheOnesReported(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	members := w.form(0, right(3)...)
	w.suspend(8*time.Hour, members[1:]...)
	w.settle()
	for _, n := range members {
		requireReport(t, n, "the clock of n2 is 8h0m0s behind, the clock of n3 is 8h0m0s behind, compared")
	}

	for _, n := range members {
		w.setClock(n, 0)
	}
	w.settle()
	requireReport(t, members[0], "")
	if slices.ContainsFunc(members, func(n *node) bool { return n.stamp().Stopped }) {
		t.Error("a corrected clock still counts as stopped")
	}
}

// A peer that answers, but cannot connect to this node, keeps its time after a suspension.
func TestPeerThatStaysBehindIsReported(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	members := w.form(0, right(2)...)
	n := members[0]
	behind := members[1]
	behind.suspended = true
	w.pass(8 * time.Hour)
	for range 12 {
		w.pass(time.Second)
		behind.advance(time.Second)
		n.NoteAnswer(behind.Name, behind.stamp(), n.clocks.Mono, n.clocks.Mono)
		w.step(n)
	}
	if off := w.windowError(n); off.Abs() > 10*time.Millisecond {
		t.Errorf("the node that kept running is off by %v", off)
	}
	requireReport(t, n, "the time for windows on n2 is 8h0m0s behind: correct its clock, and restart it")
}
