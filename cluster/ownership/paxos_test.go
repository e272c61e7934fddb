package ownership

import (
	"testing"
	"time"
)

func TestAnAcceptanceIsSentAfterALaterPromise(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	c := configOf(Active, Active, Active)
	c.Holdoff = time.Second // which holds back the acceptance of a removal
	d.learn(t, c)
	next := configOf(Active, Active, Down)
	next.Epoch = 2

	earlier := Ballot{10, identity(2).Process}
	d.tell(t, 2, Accept{earlier, next})
	d.tell(t, 3, Prepare{Ballot{11, identity(3).Process}})
	if sent[Promise](d) == nil || sent[Accepted](d) != nil {
		t.Fatalf("want only a promise during the holdoff, got %+v", d.outbox)
	}

	d.outbox = nil
	d.clock += c.Holdoff
	d.do(t, Tick{})
	for _, m := range d.outbox {
		if m.Body == (Accepted{earlier}) && m.To == earlier.Proposer {
			return
		}
	}
	t.Errorf("n2 got no acceptance: %+v", d.outbox)
}

func TestALateAcceptanceEndsTheEpoch(t *testing.T) {
	t.Parallel()
	d := newDriver(t, options())
	c := configOf(Active, Active)
	c.Members[0].Name = "x" // so that n1 is no quorum by itself
	d.learn(t, c)

	// n2 promises each of two ballots, but its acceptances are on their way.
	var ballots []Ballot
	for end := d.clock + time.Minute; len(ballots) < 2; d.clock += time.Millisecond {
		if d.clock > end {
			t.Fatalf("n1 has started only the ballots %v", ballots)
		}
		d.outbox = nil
		d.tell(t, 2, Heartbeat{Sent: d.clock, Echo: d.clock, Health: &Health{Name: "n2", Flags: WantsEpoch}})
		if p := sent[Prepare](d); p != nil {
			ballots = append(ballots, p.Ballot)
			d.tell(t, 2, Promise{Vote{Promised: p.Ballot}})
		}
	}
	if a := sent[Accept](d); a == nil || a.Ballot != ballots[1] || d.primary.config != c {
		t.Fatalf("the second ballot does not wait for acceptances: %+v", d.outbox)
	}

	d.tell(t, 2, Accepted{ballots[0]})
	if got := d.primary.config.Epoch; got != c.Epoch+1 {
		t.Errorf("epoch %d after a quorum has accepted the first ballot, want %d", got, c.Epoch+1)
	}
}
