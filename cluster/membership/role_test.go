package membership

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

func TestAnOwnerTakesTheClientRoleAndReturns(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1, n2, n3 := c.three()
		n2.View().Settings.SetRole(cluster.RoleClient)
		c.await(time.Second, "n2 is a client", func() bool {
			return formed("n1 n3", n1, n2, n3)() && n1.View().Clients == 1 && n2.View().Role == cluster.RoleClient
		})
		if holders := n1.View().Holders; len(holders) != 1 {
			t.Errorf("n1 expects counters at %q", holders)
		}

		n2.View().Settings.SetRole(cluster.RoleOwner)
		c.await(time.Second, "n2 is an owner", func() bool { return formed("n1 n2 n3", n1, n2, n3)() && n1.View().Clients == 0 })
	})
}

// The core waits for a view after it has asked for the owner role, even if the node has never lost that.
func TestAnOwnerThatAsksForItsRoleGetsANewView(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n := c.start("n1", 1, nil)
		time.Sleep(2 * time.Second)
		before := n.View()
		before.Settings.SetRole(cluster.RoleOwner)
		c.await(time.Second, "a new view", func() bool { return n.View() != before && n.View().Placed() })
	})
}
