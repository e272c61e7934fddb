package replication

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A member stays on the ring while it is down. When the leases of the others lapse, as on a busy
// host, a call must go on waiting for them. Sent to that member, it would fail at once.
func TestCallsAreNeverSentToAMemberThatIsDown(t *testing.T) {
	t.Parallel()
	inMesh(t, []string{"a", "b", "c"}, func(m *mesh) {
		m.nodes["c"].Close()
		time.Sleep(2 * time.Second)
		m.split.Store(true)
		time.Sleep(400 * time.Millisecond)
		b := m.nodes["b"] // a holds the tie-break, and keeps its lease
		call := quotaCall(limiter.Take, 1)
		for call.Subject.Lo = range 100 {
			if to := b.owner.Decider(b.view.Load(), call); to == "c" {
				t.Fatalf("subject %d goes to the member that is down", call.Subject.Lo)
			}
		}
	})
}
