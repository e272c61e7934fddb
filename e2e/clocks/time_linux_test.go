package clocks

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const night = 8 * time.Hour

func oneOfTwoSuspended(suspendedName, runningName string) func(*site) {
	return func(s *site) {
		nodes := s.form("n", 2)
		named := map[string]*harness.Node{"n1": nodes[0], "n2": nodes[1]}
		suspended, running := named[suspendedName], named[runningName]

		s.Suspend(suspended)
		s.Pass(night)
		running.Eventually("miss its peer", func() bool { return running.Active() == 1 })
		s.useUp(running, "brief")

		s.Resume(suspended)
		correction := time.After(15 * time.Second)
		s.wantClockError(suspended, -night)
		s.agree(nodes...)
		s.useUp(running, "brief")
		<-correction
		testkit.Must(s.t, s.windowsAreRight(nodes...))

		// A window of 10 s has ended since the keys were used up.
		s.Machine(suspendedName).Correct()
		s.within(11*time.Second, func() error { return peekAll(nodes, "brief", wantAllowed) })
		s.throughout(3*time.Second, func() error { return s.windowsAreRight(nodes...) })
	}
}

// clustersMeet lets a cluster that has started in 1970 meet a healthy one.
func clustersMeet(wrongNodes, healthyNodes int) func(*site) {
	return func(s *site) {
		healthy := s.form("n", healthyNodes)
		for i := range wrongNodes {
			s.setTo1970(fmt.Sprint("early", i+1))
		}
		seed, open := s.laterSeed()
		wrong := s.form("early", wrongNodes, seed)
		testkit.Must(s.t, s.windowsAreOff(oddHours, wrong...))
		s.useUp(healthy[0], "daily")

		open(healthy[0])
		nodes := slices.Concat(healthy, wrong)
		s.agree(nodes...)
		s.within(10*time.Second, func() error { return s.windowsAreRight(nodes...) })
		s.throughout(3*time.Second, func() error { return s.windowsAreRight(nodes...) })
		testkit.Must(s.t, checkAll(nodes, "daily", wantDenied))
	}
}

func loneNodeSleeps(s *site) {
	nodes := s.form("n", 1)
	n := nodes[0]
	s.useUp(n, "brief")
	s.useUp(n, "daily")

	s.Suspend(n)
	s.Pass(night)
	s.Wake(n)
	s.wantClockError(n, 0)
	s.within(5*time.Second, func() error { return s.windowsAreRight(n) })
	testkit.Must(s.t, checkAll(nodes, "brief", wantAllowed), checkAll(nodes, "daily", wantDenied))
	if detail := clockCondition(n); detail != "" {
		s.t.Errorf("the node reports %q", detail)
	}
}

// The operating system reports no sleep, so to the node the system clock has jumped.
func loneNodeIsSuspended(s *site) {
	const remedy = "restart the node"
	n := s.form("n", 1)[0]
	s.Suspend(n)
	s.Pass(night)
	s.ResumeCorrected(n)
	s.wantClockError(n, 0)
	testkit.Must(s.t, s.windowsAreOff(-night, n))

	// Only a difference that lasts must be reported.
	s.live(time.Minute, []*harness.Node{n})
	s.eventually(func() error {
		var errs []error
		for place, text := range map[string]string{"log": n.Output(), "readiness": clockCondition(n), "doctor": clockFinding(n)} {
			if !strings.Contains(text, remedy) {
				errs = append(errs, fmt.Errorf("the %s does not say %q", place, remedy))
			}
		}
		if skew := skewMetric(n); (skew - night).Abs() > time.Minute {
			errs = append(errs, fmt.Errorf("the metric of the alert MurmurateClockSkew is %v", skew))
		}
		return errors.Join(errs...)
	})

	s.stop(n)
	n = s.start(n.Name)
	testkit.Must(s.t, s.windowsAreRight(n))
	if detail := clockCondition(n); detail != "" {
		s.t.Errorf("after the remedy, the node reports %q", detail)
	}
}

// clockCondition returns the detail of the readiness condition "clock" if that fails.
func clockCondition(n *harness.Node) string {
	var readiness struct {
		Conditions []struct {
			Name, Detail string
			OK           bool
		}
	}
	testkit.Must(n.T, json.Unmarshal(n.Get("/readyz?verbose"), &readiness))
	for _, c := range readiness.Conditions {
		if c.Name == "clock" && !c.OK {
			return c.Detail
		}
	}
	return ""
}

// clockFinding returns the doctor's warning about clocks, if there is one.
func clockFinding(n *harness.Node) string {
	var report struct {
		Findings []struct{ Level, Check, Problem, Fix string }
	}
	testkit.Must(n.T, json.Unmarshal(n.Get("/v1/doctor"), &report))
	for _, f := range report.Findings {
		if f.Check == "clock" && f.Level == "warning" {
			return f.Problem + " " + f.Fix
		}
	}
	return ""
}

var skewLine = regexp.MustCompile(`(?m)^murmurate_clock_skew_seconds (\S+)$`)

func skewMetric(n *harness.Node) time.Duration {
	found := skewLine.FindSubmatch(n.Get("/metrics"))
	if found == nil {
		return 0
	}
	return time.Duration(testkit.Value(strconv.ParseFloat(string(found[1]), 64))) * time.Second
}

// clocksJump moves the system clocks one after the other: into the next month, into an earlier one, and back.
func clocksJump(size int) func(*site) {
	return func(s *site) {
		nodes := s.form("n", size)
		s.bill(nodes...)
		s.useUp(nodes[0], "daily")
		s.useUp(nodes[0], "bucket")
		unchanged := func() error {
			return errors.Join(checkAll(nodes, "daily", wantDenied), checkAll(nodes, "bucket", wantDenied), s.windowsAreRight(nodes...))
		}

		for _, wrongBy := range []time.Duration{40*day + oddHours, -40*day - oddHours, 0} {
			for _, n := range nodes {
				s.Machine(n.Name).SetError(wrongBy)
				s.wantClockError(n, wrongBy)
				s.throughout(2*time.Second, unchanged)
			}
			s.bill(nodes...)
		}
	}
}
