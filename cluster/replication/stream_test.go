package replication

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// lossyCarrier is an inbox behind a network that loses, repeats and reorders transport messages, and
// loses answers. It works in steps of a millisecond.
type lossyCarrier struct {
	random    *rand.Rand
	step      int
	due       map[int][]func() // by step
	inbox     inbox
	delivered []uint64
}

// within schedules do for one of the next steps.
func (c *lossyCarrier) within(steps int, do func()) {
	at := c.step + 1 + c.random.IntN(steps)
	c.due[at] = append(c.due[at], do)
}

func (c *lossyCarrier) advance() {
	c.step++
	for _, do := range c.due[c.step] {
		do()
	}
	delete(c.due, c.step)
}

func (c *lossyCarrier) sendOneWay(message []byte) bool {
	c.post(message, func(*answer) {})
	return true
}

func (c *lossyCarrier) post(message []byte, done func(*answer)) {
	if c.random.IntN(5) == 0 {
		c.within(200, func() { c.arrive(message) })
	}
	c.within(20, func() {
		var a *answer
		if c.random.IntN(5) != 0 {
			a = c.arrive(message)
		}
		if c.random.IntN(5) == 0 {
			a = nil
		}
		done(a)
	})
}

func (c *lossyCarrier) arrive(message []byte) *answer {
	var h header
	items, _ := decodePrefix(message, h.code)
	accepted := c.inbox.accept(&h, items, func(items []byte) {
		for it := range decodeItems(items) {
			c.delivered = append(c.delivered, it.(*confirmItem).Number)
		}
	})
	return &answer{Accepted: accepted, Delivered: c.inbox.next}
}

func (*lossyCarrier) connectedFor() time.Duration { return time.Hour }

func (*lossyCarrier) shortestRoundTrip() time.Duration { return 0 }

func TestStreamDeliversOnceInOrder(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playLossyStream(t, seed) })
		})
	}
}

func playLossyStream(t *testing.T, seed uint64) {
	t.Helper()
	const items = 500
	c := &lossyCarrier{random: rand.New(rand.NewPCG(seed, 0)), due: make(map[int][]func()), inbox: inbox{early: make(map[uint64][]byte)}}
	streams := newStreamSet(newLoneParent(t, nil).env)
	s := streams.toLocked(loneReplica)

	var sent []uint64
	for c.step < items || len(s.queue) > 0 || len(c.due) > 0 {
		if c.step > 100_000 {
			t.Fatal("the stream makes no progress")
		}
		if c.step < items {
			streams.enqueueLocked(s, &confirmItem{Number: uint64(c.step)})
			sent = append(sent, uint64(c.step))
		}
		if c.step%5 == 0 { // as heartbeats do
			s.retry(streams.now(), c, 300*time.Millisecond)
		}
		if c.step%50 == 0 {
			s.acknowledgeBefore(c.inbox.next)
		}
		streams.pumpLocked(s, c)
		time.Sleep(time.Millisecond)
		c.advance()
	}
	if !slices.Equal(c.delivered, sent) || s.bytes != 0 {
		t.Errorf("%d bytes count as queued; delivered %v, want 0 to 499", s.bytes, c.delivered)
	}
}

func TestAFullStreamBreaksForItsEpoch(t *testing.T) {
	t.Parallel()
	parent := newLoneParent(t, nil)
	parent.become(t, ownership.Owner)
	streams := newStreamSet(parent.env)
	s := streams.toLocked(loneReplica)
	waiting := newConfirmation(cluster.NewSystem(nil), ownership.Write{})
	waiting.missing = 1
	s.replies.add(1, waiting)

	piece := &pieceItem{Bytes: make([]byte, fullMessageBytes)}
	for s.bytes <= maxQueuedBytes {
		streams.breakFullLocked()
		if len(parent.events) > 0 {
			t.Fatal("the stream broke before it was full")
		}
		streams.enqueueLocked(s, piece)
	}
	streams.breakFullLocked()

	if want := []ownership.Event{ownership.StreamBroken{Peer: loneReplica.ID}}; !slices.Equal(parent.events, want) {
		t.Errorf("the machine was told %v, want %v", parent.events, want)
	}
	if s.bytes != 0 || streams.toReplicaLocked(parent.authorityLocked(), ownership.Primary, loneReplica.ID) != nil {
		t.Errorf("the stream has kept %d bytes, or still takes changes", s.bytes)
	}
	if !waiting.ended() || waiting.err == nil {
		t.Error("the call that waits for the replica has not failed")
	}
}

func TestInbox(t *testing.T) {
	t.Parallel()
	in := inbox{early: make(map[uint64][]byte)}
	for _, step := range []struct {
		what           string
		number, oldest uint64
		accepted       bool
		delivered      []byte
	}{
		{"an early message waits", 11, 10, true, nil},
		{"the missing one releases it", 10, 10, true, []byte{10, 11}},
		{"a duplicate is only acknowledged", 11, 10, true, nil},
		{"one beyond the window is refused", 12 + window, 10, false, nil},
		{"another early message waits", 13, 12, true, nil},
		{"a new stream skips the rest of the old", 100, 100, true, []byte{100}},
		{"a late message of the old is dropped", 12, 12, true, nil},
	} {
		var delivered []byte
		accepted := in.accept(&header{Number: step.number, Oldest: step.oldest}, []byte{byte(step.number)}, func(items []byte) {
			delivered = append(delivered, items...)
		})
		if accepted != step.accepted || !slices.Equal(delivered, step.delivered) {
			t.Errorf("%s: accepted %t, delivered %v", step.what, accepted, delivered)
		}
	}
	if len(in.early) > 0 {
		t.Errorf("%d messages are still held", len(in.early))
	}
}
