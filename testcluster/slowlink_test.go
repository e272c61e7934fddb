package testcluster_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/testcluster"
)

// Round trips of 60 ms double the lease, so heartbeats are 100 ms apart. TCP resends a lost packet
// after 200 ms, which leaves the last answered heartbeat 360 ms old.
func TestDistantMemberStaysReachableDuringARetransmission(t *testing.T) {
	inBubble(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster) {
		const oneWay, retransmission = 30 * time.Millisecond, 200 * time.Millisecond
		c.Delay(oneWay, 0)
		c.Start("n1", testcluster.NodeOptions{})
		c.Start("n2", testcluster.NodeOptions{})
		c.Await(30*time.Second, "the cluster to form", whole(c))
		time.Sleep(5 * time.Second) // the estimate of the round trip rises slowly

		c.Delay(oneWay+retransmission, 0)
		time.Sleep(100 * time.Millisecond)
		c.Delay(oneWay, 0)
		for i := range 10 {
			time.Sleep(100 * time.Millisecond)
			if !c.Connected() {
				t.Fatalf("a member is unreachable %d ms after the loss", 100*(i+1))
			}
		}
	})
}
