package clocks

import (
	"fmt"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// oddHours is a part of each clock's error, so that the error also shows in daily windows.
const oddHours = 5 * time.Hour

// setTenYearsAhead sets the clock of a machine, and returns its error.
func (s *site) setTenYearsAhead(name string) time.Duration {
	const wrongBy = 10*year + oddHours
	s.Machine(name).SetError(wrongBy)
	return wrongBy
}

// setTo1970 sets the clock of a machine to the first day of 1970, and returns its error.
func (s *site) setTo1970(name string) time.Duration {
	wrongBy := time.Unix(0, 0).Sub(s.Now().Truncate(day)) + oddHours
	s.Machine(name).SetError(wrongBy)
	return wrongBy
}

func startsWithWrongClock(set func(s *site, name string) time.Duration) func(*site) {
	return func(s *site) {
		nodes := s.form("n", 2)
		s.bill(nodes...)

		wrongBy := set(s, "n3")
		wrong := s.spawn("n3", nodes[0].Gossip)
		wrong.Await(wrong.Listening, "listen")
		s.wantClockError(wrong, wrongBy)
		nodes = append(nodes, wrong)
		s.agree(nodes...)
		s.bill(nodes...)
		testkit.Must(s.t, s.windowsAreRight(nodes...))

		// The restart of a peer makes n3 show its certificate again.
		s.Machine("n3").Correct()
		s.stop(nodes[1])
		nodes[1] = s.start("n2", nodes[0].Gossip)
		s.agree(nodes...)
		s.bill(nodes...)
		testkit.Must(s.t, s.windowsAreRight(nodes...))
	}
}

func clocksJumpInDeploy(s *site) {
	const jump = year + oddHours
	nodes := s.form("n", 3)
	s.bill(nodes...)

	s.stop(nodes[2])
	for _, n := range nodes {
		s.Machine(n.Name).SetError(jump)
	}
	correction := time.After(5 * time.Second)
	nodes[2] = s.spawn("n3", nodes[0].Gossip)
	nodes[2].Await(nodes[2].Listening, "listen")
	for _, n := range nodes {
		s.wantClockError(n, jump)
	}
	<-correction
	for _, n := range nodes {
		s.Machine(n.Name).Correct()
	}
	s.agree(nodes...)

	for i, n := range nodes[:2] {
		s.stop(n)
		nodes[i] = s.start(n.Name, nodes[2].Gossip)
		s.agree(nodes...)
		s.bill(nodes...)
	}
	testkit.Must(s.t, s.windowsAreRight(nodes...))
}

func suspendedForDays(s *site) {
	const gone = 84 * time.Hour
	nodes := s.form("n", 3)
	s.bill(nodes...)

	running, suspended := nodes[:2], nodes[2]
	s.Suspend(suspended)
	s.Pass(gone)
	s.awaitTakeover(running...)
	s.bill(running...)

	s.Resume(suspended)
	s.wantClockError(suspended, -gone)
	s.Machine(suspended.Name).Correct()
	s.agree(nodes...)
	s.bill(nodes...)
	testkit.Must(s.t, s.windowsAreRight(nodes...))
}

// awaitTakeover waits until the running nodes decide all quotas without a suspended one.
func (s *site) awaitTakeover(running ...*harness.Node) {
	s.t.Helper()
	s.eventually(func() error {
		for _, n := range running {
			if n.Active() != len(running) {
				return fmt.Errorf("%s sees %+v", n.Name, n.Status().Members)
			}
		}
		return peekAll(running, "plan", wantCounted)
	})
}
