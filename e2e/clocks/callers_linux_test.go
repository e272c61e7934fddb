package clocks

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// customers is how many keys the callers use. Each node owns some of them.
const customers = 20

// decision is what a caller sees of one customer's limit.
type decision struct {
	harness.Answer
	ResetAfterMS int64 `json:"reset_after_ms"`
}

// call sends a check or a peek for one customer.
func call(n *harness.Node, route, policy string, customer int) (decision, error) {
	body := fmt.Sprintf(`{"policy":%q,"key":"customer-%d"}`, policy, customer)
	response, err := harness.Client.Post("http://"+n.HTTP+route, "application/json", strings.NewReader(body))
	if err != nil {
		return decision{}, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return decision{}, err
	}
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusTooManyRequests {
		return decision{}, fmt.Errorf("status %d: %s", response.StatusCode, text)
	}
	var d decision
	return d, json.Unmarshal(text, &d)
}

// callAll calls each node for each customer, and returns the first failure or objection of judge.
func callAll(nodes []*harness.Node, route, policy string, judge func(decision) error) error {
	for _, n := range nodes {
		for customer := range customers {
			d, err := call(n, route, policy, customer)
			if err == nil {
				err = judge(d)
			}
			if err != nil {
				return fmt.Errorf("%s of %s for customer %d at %s: %w", route, policy, customer, n.Name, err)
			}
		}
	}
	return nil
}

func peekAll(nodes []*harness.Node, policy string, judge func(decision) error) error {
	return callAll(nodes, "/v1/peek", policy, judge)
}

func checkAll(nodes []*harness.Node, policy string, judge func(decision) error) error {
	return callAll(nodes, "/v1/check", policy, judge)
}

func wantExact(d decision) error {
	if !d.Exact() {
		return fmt.Errorf("the decision's source is %q", d.Source)
	}
	return nil
}

// wantCounted is wantExact, but also accepts the standby of an owner that is down.
func wantCounted(d decision) error {
	if d.Source == "standby" {
		return nil
	}
	return wantExact(d)
}

func wantAllowed(d decision) error {
	if !d.Allowed {
		return fmt.Errorf("denied for %v", time.Duration(d.RetryAfterMS)*time.Millisecond)
	}
	return nil
}

func wantDenied(d decision) error {
	if d.Allowed {
		return fmt.Errorf("allowed by %q, with %d remaining", d.Source, d.Remaining)
	}
	return nil
}

// useUp has every customer use up a limit of five.
func (s *site) useUp(n *harness.Node, policy string) {
	s.t.Helper()
	for range 5 {
		testkit.Must(s.t, checkAll([]*harness.Node{n}, policy, func(decision) error { return nil }))
	}
}

// bill has every customer use one unit of its quota at each node. All checks must succeed, and find
// the units of the earlier calls.
func (s *site) bill(nodes ...*harness.Node) {
	s.t.Helper()
	for _, n := range nodes {
		s.billed++
		testkit.Must(s.t, checkAll([]*harness.Node{n}, "plan", func(d decision) error {
			if used := 1_000_000 - d.Remaining; used != s.billed {
				return fmt.Errorf("%d used according to %q, want %d", used, d.Source, s.billed)
			}
			return errors.Join(wantCounted(d), wantAllowed(d))
		}))
	}
}

// windowsAreOff returns an error unless the daily windows at all nodes are ahead of the true time by
// want, give or take whole days.
func (s *site) windowsAreOff(want time.Duration, nodes ...*harness.Node) error {
	const tolerance = 5 * time.Second
	return checkAll(nodes, "clock", func(d decision) error {
		end := s.Now().Add(want + time.Duration(d.ResetAfterMS)*time.Millisecond)
		if early := end.Round(day).Sub(end); early.Abs() > tolerance {
			return fmt.Errorf("the time for windows is off by %v, want %v", (want + early).Round(time.Second), want)
		}
		return nil
	})
}

// windowsAreRight returns an error unless the days and months at all nodes end at the true time.
func (s *site) windowsAreRight(nodes ...*harness.Node) error {
	if err := s.windowsAreOff(0, nodes...); err != nil {
		return err
	}

	// Only a quota shows an error of whole days.
	return checkAll(nodes, "calendar", func(d decision) error {
		now := s.Now().UTC()
		end := now.Add(time.Duration(d.ResetAfterMS) * time.Millisecond).Round(time.Minute)
		if want := time.Date(now.Year(), now.Month()+1, 1, 0, 0, 0, 0, time.UTC); !end.Equal(want) {
			return fmt.Errorf("the month ends at %v, want %v", end, want)
		}
		return nil
	})
}
