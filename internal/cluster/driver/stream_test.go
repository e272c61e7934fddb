package driver

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/clustertest"
	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/internal/limits/nodetable"
	"github.com/murmurate/murmurate/limiter"
)

var errLost = errors.New("lost")

// lossyPeer is an inbox behind a network that loses, repeats and reorders transport messages, and
// loses answers. The fate of an attempt depends only on the seed and the transport message's number.
type lossyPeer struct {
	clustertest.Peer
	seed       uint64
	duplicates sync.WaitGroup

	mu        sync.Mutex
	inbox     inbox
	attempts  map[uint64]uint64
	delivered []uint64
}

func (p *lossyPeer) Send(message []byte, _ time.Duration) bool {
	p.duplicates.Go(func() { _, _ = p.Post(context.Background(), time.Time{}, message) })
	return true
}

// next returns what the receiver would acknowledge.
func (p *lossyPeer) next() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inbox.next
}

func (p *lossyPeer) Post(_ context.Context, _ time.Time, message []byte) ([]byte, error) {
	var h header
	items, _ := decodePrefix(message, h.code)
	p.mu.Lock()
	p.attempts[h.Number]++
	fate := rand.New(rand.NewPCG(p.seed<<32|p.attempts[h.Number], h.Number))
	p.mu.Unlock()
	if fate.IntN(5) == 0 {
		delay := time.Duration(fate.Int64N(int64(200 * time.Millisecond)))
		p.duplicates.Go(func() {
			time.Sleep(delay)
			p.arrive(&h, items)
		})
	}
	time.Sleep(time.Duration(fate.Int64N(int64(20 * time.Millisecond))))
	if fate.IntN(5) == 0 {
		return nil, errLost
	}
	a := answer{Accepted: p.arrive(&h, items)}
	a.Delivered = p.next()
	if fate.IntN(5) == 0 {
		return nil, errLost
	}
	return encode(nil, a.code), nil
}

func (p *lossyPeer) arrive(h *header, items []byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inbox.accept(h, items, func(items []byte) {
		for it := range decodeItems(items) {
			p.delivered = append(p.delivered, it.(*confirmItem).Number)
		}
	})
}

func TestStreamDeliversOnceInOrder(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				peer := &lossyPeer{seed: seed, inbox: inbox{early: make(map[uint64][]byte)}, attempts: make(map[uint64]uint64)}
				d := New(Options{Table: nodetable.New(limiter.TableOptions{MaxKeys: 1}), Clock: clustertypes.NewClock()})
				defer d.Close()
				s := d.streams.toLocked(ownership.Process{ID: 2, Instance: 1})
				l := &link{peer: peer}
				var sent []uint64
				for tick, done := uint64(0), false; !done; tick++ {
					if tick > 100_000 {
						t.Fatal("the stream makes no progress")
					}
					d.update(func() {
						if tick < 500 {
							d.streams.enqueueLocked(s, &confirmItem{Number: tick})
							sent = append(sent, tick)
						}
						if tick%5 == 0 { // as heartbeats do
							s.retry(d.now(), l, 300*time.Millisecond)
						}
						if tick%50 == 0 {
							s.acknowledgeBefore(peer.next())
						}
						d.streams.pumpLocked(s, l)
						done = tick >= 500 && len(s.queue) == 0
					})
					time.Sleep(time.Millisecond)
				}
				peer.duplicates.Wait()
				if !slices.Equal(peer.delivered, sent) || s.bytes != 0 {
					t.Errorf("%d bytes count as queued; delivered %v, want 0 to 499", s.bytes, peer.delivered)
				}
			})
		})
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
