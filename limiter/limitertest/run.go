package limitertest

import (
	"fmt"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Mismatch describes a step whose result was not the expected one.
type Mismatch struct {
	// Step is the index in [Case.Steps].
	Step int
	// Detail lists the fields that differ, with their actual and expected values.
	Detail string
}

// Run replays the case against a new table and returns the mismatches in order. It stops at the
// first call that returns an error.
//
// A case that passes with the default options is replayed again with those of a node; see
// [limiter.TableOptions.Forget].
func (c *Case) Run(tolerance time.Duration) ([]Mismatch, error) {
	mismatches, err := c.replay(limiter.NewTable(limiter.TableOptions{}), tolerance)
	if err != nil || len(mismatches) > 0 {
		return mismatches, err
	}

	const where = "in a node's table: "
	mismatches, err = c.replay(limiter.NewNodeTable(limiter.TableOptions{}), tolerance)
	for i := range mismatches {
		mismatches[i].Detail = where + mismatches[i].Detail
	}
	if err != nil {
		return mismatches, fmt.Errorf("%s%w", where, err)
	}
	return mismatches, nil
}

// replay runs the case against one table.
func (c *Case) replay(table *limiter.Table, tolerance time.Duration) ([]Mismatch, error) {
	var mismatches []Mismatch
	call := limiter.Call{
		Subject: limiter.Subject{Hi: 1, Lo: 2},
		Charges: []limiter.Charge{{Limit: &c.Limit, Tag: c.Limit.Tag(), Group: limiter.Group(c.Name)}},
	}
	results := make([]limiter.Result, 1)
	for i := range c.Steps {
		call.Charges[0].Cost = c.Steps[i].Cost
		if err := table.Do(limiter.At(c.Steps[i].At), &call, results); err != nil {
			return mismatches, fmt.Errorf("step %d: %w", i, err)
		}
		if detail := c.Steps[i].compare(&results[0], tolerance); detail != "" {
			mismatches = append(mismatches, Mismatch{Step: i, Detail: detail})
		}
	}
	return mismatches, nil
}

// compare describes how got differs from the expected result, or returns "".
func (s *Step) compare(got *limiter.Result, tolerance time.Duration) string {
	var parts []string
	differ := func(field string, got, want any) {
		parts = append(parts, fmt.Sprintf("%s: got %v, want %v", field, got, want))
	}
	duration := func(field string, got, want time.Duration) {
		// The tolerance must not make limiter.Never (-1) match 0.
		if (got < 0) != (want < 0) || (got-want).Abs() > tolerance {
			differ(field, int64(got), int64(want))
		}
	}
	if got.Allowed != s.Allowed {
		differ("allowed", got.Allowed, s.Allowed)
	}
	if got.Remaining != s.Remaining {
		differ("remaining", got.Remaining, s.Remaining)
	}
	duration("retry_after_ns", got.RetryAfter, s.RetryAfter)
	duration("reset_after_ns", got.ResetAfter, s.ResetAfter)
	if s.HasDelay {
		duration("delay_ns", got.Delay, s.Delay)
	}
	return strings.Join(parts, "; ")
}
