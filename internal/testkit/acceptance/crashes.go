package acceptance

import (
	"fmt"
	"testing"
	"time"
)

// HealsWithin is how long limits may stay reduced after processes die.
const HealsWithin = 15 * time.Second

// CrashLoop lets a pod beside three healthy nodes crash again and again, each time under a new
// name. If evictAfter is not 0, limits must also be whole once that time has passed.
func CrashLoop(t *testing.T, run Runner, crashes int, evictAfter time.Duration) {
	run(t, Setup{Size: 3}, func(c *Trial) {
		for i := range crashes {
			name := c.FreshName()
			c.Launch(name)
			time.Sleep(5 * time.Second)
			c.Kill(name)
			c.RequireWhole(HealsWithin, fmt.Sprint("crash ", i+1))
		}
		if evictAfter > 0 {
			time.Sleep(evictAfter)
			c.RequireWhole(HealsWithin, "evict_after has passed")
		}
	})
}

// DeploysUnderNewNames has two deploys that kill each node in turn and replace it under a new name.
func DeploysUnderNewNames(t *testing.T, run Runner) {
	run(t, Setup{Size: 3}, func(c *Trial) {
		spent := c.Spend(Daily, 300, Limit)
		var during Tally
		for range 2 {
			for _, old := range c.Running() {
				c.Kill(old)
				c.Start(c.FreshName())
				during.Add(c.Logins(10 * time.Second))
			}
		}
		c.RequireFirstCalls(during, "during the deploys")
		c.RequireWhole(5*time.Second, "the deploys") // 15 s after the last kill
		c.RequireFirstCalls(c.Logins(10*time.Second), "after the deploys")
		c.RequireSpent(Daily, spent)
	})
}

// MajorityLosses are sizes of a cluster before and after it loses its majority.
var MajorityLosses = []struct{ From, To int }{{6, 2}, {3, 1}}

// MajorityKilled kills most nodes at once. Their ports refuse connections.
func MajorityKilled(t *testing.T, run Runner) {
	for _, size := range MajorityLosses {
		t.Run(fmt.Sprintf("%d_to_%d", size.From, size.To), func(t *testing.T) {
			run(t, Setup{Size: size.From}, func(c *Trial) {
				c.Kill(c.Running()[:size.From-size.To]...)
				c.RequireWhole(HealsWithin, "the kill")
			})
		})
	}
}

// TwoOfSixDie kills two of six nodes together, and replaces them under new names.
func TwoOfSixDie(t *testing.T, run Runner) {
	run(t, Setup{Size: 6}, func(c *Trial) {
		c.Kill("n5", "n6")
		c.RequireFirstCalls(c.Ask(c.All(), Daily, c.FreshKeys(1000), 1, 5*time.Second), "before the replacements start")
		c.Start(c.FreshName())
		c.Start(c.FreshName())
		time.Sleep(40 * time.Second)
		c.RequireFirstCalls(c.Ask(c.All(), Daily, c.FreshKeys(1000), 1, 0), "40 s after they start")
	})
}
