package testcluster_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/testcluster"
)

// Three of five nodes close at once, with too little time for a handoff. The others keep
// their majority, and count no quota from zero.
func TestCloseGivesUpTheVoteWithoutAHandoff(t *testing.T) {
	testkit.FullOnly(t)
	o := withDisks()
	warnings := new(testkit.Log)
	o.Logger = slog.New(slog.NewTextHandler(warnings, nil))
	inBubble(t, o, func(t *testing.T, c *testcluster.Cluster) {
		for i := range 5 {
			c.Start(fmt.Sprint("n", i+1), testcluster.NodeOptions{})
		}
		c.Await(10*time.Second, "a healthy cluster", func() bool { return whole(c)() && healthy(c) })
		leaving := c.Nodes()[:3]
		stays := c.Node("n5")
		const keys = 40
		for key := range keys {
			ask(t, stays, fmt.Sprint(key))
		}
		c.Delay(time.Millisecond, 0)
		var closing sync.WaitGroup
		for _, n := range leaving {
			closing.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 75*time.Millisecond)
				defer cancel()
				if err := n.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("closing %s: %v, want it to run out of time", n.Name(), err)
				}
			})
		}
		closing.Wait()
		for _, n := range leaving {
			c.Stop(n.Name())
		}
		time.Sleep(2 * time.Second)
		incomplete := len(warnings.Lines("the handoff is incomplete"))
		if !stays.Status().Majority || incomplete != len(leaving) {
			t.Fatalf("majority %t and %d warnings, want true and %d", stays.Status().Majority, incomplete, len(leaving))
		}
		known := func() (n int) {
			for key := range keys {
				d, err := stays.Peek(t.Context(), "api", fmt.Sprint(key))
				if err != nil {
					continue
				}
				n++
				if d.Remaining != 9 {
					t.Errorf("key %d has %d left, want 9", key, d.Remaining)
				}
			}
			return n
		}
		if known() == 0 {
			t.Error("no quota is served")
		}
		for _, n := range leaving {
			c.Restart(n.Name())
		}
		c.Await(10*time.Second, "every count", func() bool { return healthy(c) && known() == keys })
	})
}
