package acceptance

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/policy"
)

const (
	// ShortDeadline is one that a throttled or slow owner misses. With the default, checks would
	// wait for that owner, and no share would decide.
	ShortDeadline = 50 * time.Millisecond
	// BeforeHandoff ends before a slow owner gives its keys to the others, which would then decide them.
	BeforeHandoff = 2500 * time.Millisecond
)

// LeaveAfterStall lets a node leave in good order just after its peers have stalled, or meanwhile.
func LeaveAfterStall(t *testing.T, run Runner) {
	const stall = 500 * time.Millisecond
	for _, test := range []struct {
		name    string
		stalled []string
		leaveAt time.Duration
	}{
		{"one_peer", []string{"n1"}, stall + 50*time.Millisecond},
		{"both_peers", []string{"n1", "n3"}, stall + 50*time.Millisecond},
		{"during", []string{"n1", "n3"}, stall - 150*time.Millisecond},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, Setup{Size: 3}, func(c *Trial) {
				spent := c.Spend(Daily, 300, Limit)
				for _, peer := range test.stalled {
					c.Stall(peer, stall)
				}
				time.Sleep(test.leaveAt)
				c.Stop("n2")
				time.Sleep(5 * time.Second)
				c.RequireSpent(Daily, spent)
			})
		})
	}
}

// ThrottledOwnerFirstLogins has a limit with fewer units than the cluster has nodes, and an owner
// that often answers after the deadline. The number of calls is prime, so that they fall on all
// phases of the throttling.
func ThrottledOwnerFirstLogins(t *testing.T, run Runner) {
	run(t, Setup{Size: 6, Deadline: ShortDeadline}, func(c *Trial) {
		got := c.askBesideThrottled("n2", Login, c.KeysOf(Login, 1999, "n2"))
		c.RequireFirstCalls(got, "with the owner throttled")
	})
}

// ThrottledOwnerSpentKeys checks keys that have used their limit, while their owner often answers
// after the deadline.
func ThrottledOwnerSpentKeys(t *testing.T, run Runner) {
	run(t, Setup{Size: 3, Deadline: ShortDeadline}, func(c *Trial) {
		spent := c.SpendOn(Daily, c.KeysOf(Daily, 301, "n2"), Limit)
		got := c.askBesideThrottled("n2", Daily, slices.Repeat(spent, 7))
		admitted := Percent(got.Admitted, got.Calls)
		c.Require(admitted <= 2, "%.1f%% of %d calls for spent keys were admitted, want at most 2%%", admitted, got.Calls)
	})
}

// askBesideThrottled checks the keys through the other nodes while their owner is throttled.
func (c *Trial) askBesideThrottled(owner string, p policy.Policy, keys []string) Tally {
	c.t.Helper()
	stop := c.Throttle(owner)
	defer stop()
	got := c.Ask(c.AllBut(owner), p, keys, 1, c.tuning.ThrottledFor)
	least := (got.Calls*c.tuning.ThrottledShares + 99) / 100 // rounded up
	c.RequireShares(got, least)
	return got
}
