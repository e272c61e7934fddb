package acceptance_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
	"github.com/murmurate/murmurate/testcluster"
)

// The limit has fewer units than the cluster has nodes, and the owner always answers after the deadline.
func TestSlowOwnerFirstLogins(t *testing.T) {
	testkit.FullOnly(t)
	run(t, 6, testcluster.Options{Deadline: acceptance.ShortDeadline}, func(c *trial) {
		keys := c.KeysOf(login, 1000, "n2")
		c.Slow("n2", 30*time.Millisecond)
		got := c.Ask(c.AllBut("n2"), login, keys, 1, acceptance.BeforeHandoff)
		c.RequireShares(got, got.Calls)
		c.RequireFirstCalls(got, "with the owner slow")
	})
}
