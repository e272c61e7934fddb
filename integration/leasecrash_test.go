package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// Invariant I12 in design/cluster-runtime.md:
// A slot is granted when the owner's standby has it, so a crash in the very
// next moment frees none: nor does the crash of that standby after it.
func TestSlotsSurviveCrashes(t *testing.T) {
	t.Parallel()
	const slots = 5
	testcluster.Run(t, 5, func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(time.Millisecond, 0)
		n := c.Node("n1").Node
		key := keyOf(t, n, "api", "n2")
		leases := make([]murmurate.Lease, slots)
		for i := range leases {
			leases[i] = acquire(t, n, of("api", key))
		}
		for _, dies := range []string{"n2", "n3"} {
			c.Kill(dies)
			time.Sleep(time.Second)
			if got := free(t, n, "api", key); got != 0 {
				t.Errorf("%d of %d slots are free after %s died", got, slots, dies)
			}
		}
		release(t, leases[0])
		if got := free(t, n, "api", key); got != 1 {
			t.Errorf("%d slots are free when one was released", got)
		}
	}, atOnce("api", slots))
}

// Invariant I12 in design/cluster-runtime.md:
// Slots that the smaller side of a network split has granted count when it has healed, and are renewed
// and released as any others.
func TestSlotsSurviveSplits(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	slots := atOnce("api", 9)
	slots.OnCut = policy.Conserve
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		many := c.Node("n1").Node
		few := c.Node("n3").Node
		c.Cut([]string{"n1", "n2"}, []string{"n3"})
		time.Sleep(limiter.DefaultTTL + time.Second) // slots of which a side knows nothing count as taken for so long
		wantNoOwner(t, c.Node("n3"), "api", "unused")
		leases := make(map[string]murmurate.Lease)
		for _, owner := range []string{"n1", "n3"} {
			key := keyWithEscrow(t, few, owner)
			for range 6 {
				acquire(t, many, of("api", key))
			}
			release(t, acquire(t, few, of("api", key)))
			leases[key] = acquire(t, few, of("api", key))
		}
		c.Heal()
		time.Sleep(10*time.Second + limiter.DefaultTTL)
		for key, lease := range leases {
			if got := free(t, many, "api", key); got != 2 || lease.Err() != nil {
				t.Errorf("%d slots are free, want 2; the lease: %v", got, lease.Err())
			}
			release(t, lease)
			if got := free(t, many, "api", key); got != 3 {
				t.Errorf("%d slots are free when it is released, want 3", got)
			}
		}
	}, slots)
}

// keyWithEscrow returns one of the owner's keys for which n, which is cut off, may grant slots.
// It may do so only for the keys of which it has a copy.
func keyWithEscrow(t *testing.T, n *murmurate.Node, owner string) string {
	t.Helper()
	for i := range 1000 {
		key := fmt.Sprint("k", i)
		if testkit.Value(n.OwnerOf("api", key)) != owner {
			continue
		}
		if d, _ := n.Peek(t.Context(), "api", key); d.Source == limiter.SourceShare {
			return key
		}
	}
	t.Fatalf("the node has escrow for no key of %s", owner)
	return ""
}
