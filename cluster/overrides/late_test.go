package overrides

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/overrides/internal/replica"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The test runs on real time, because a goroutine that waits for a mutex stops the virtual clock.
func TestChangeThatWaitedForTheDiskYieldsToALaterOne(t *testing.T) {
	// An empty value stands for a removal.
	change := func(m *Overrides, value string) {
		var err error
		if value == "" {
			_, err = m.Remove(numbered(1))
		} else {
			_, err = m.Set(numbered(1), []byte(value), 0)
		}
		if err != nil {
			t.Error(err)
		}
	}
	counter := func(m *Overrides) int64 {
		m.mu.Lock()
		defer m.mu.Unlock()
		return int64(m.replica.Stats().Counter)
	}
	for _, c := range []struct{ before, earlier, later string }{
		{"", "earlier", "later"}, {"old", "earlier", "later"}, {"old", "", "later"}, {"old", "earlier", ""}, {"", "earlier", ""},
	} {
		for _, laterAt := range []string{"the same node", "a peer", "a slow peer"} {
			store := new(disk)
			var clock atomic.Int64
			now := func() time.Time { return time.Unix(1000+clock.Load(), 0) }
			slow := startOverrides(t, Options{Node: "z", Store: store, Now: now})
			peer := startOverrides(t, Options{Node: "a", Now: now})
			if c.before != "" {
				change(slow, c.before)
				replicate(t, slow, peer)
			}
			var waiting sync.WaitGroup
			begin := func(value string) {
				before := counter(slow)
				waiting.Go(func() { change(slow, value) })
				testkit.Eventually(t, "the change has a version", func() bool { return counter(slow) > before })
				clock.Add(1) // its caller times out
			}

			slow.saving.Lock() // as during a write that hangs
			resume := sync.OnceFunc(slow.saving.Unlock)
			t.Cleanup(resume)
			begin(c.earlier)
			if laterAt == "the same node" {
				begin(c.later)
			} else {
				change(peer, c.later)
			}
			if laterAt == "a peer" {
				replicate(t, peer, slow)
			}
			resume()
			waiting.Wait()
			replicate(t, slow, peer)
			replicate(t, peer, slow)
			testkit.Must(t, slow.Flush())

			for _, m := range []*Overrides{slow, peer, overridesOf(t, "restarted", store)} {
				if got, _ := m.Get(numbered(1)); string(got.Value) != c.later {
					t.Errorf("%+v at %s: node %s has %q", c, laterAt, m.o.Node, got.Value)
				}
			}
		}
	}
}

func TestRemovalOfNothingSparesAnOverrideSetJustAfterIt(t *testing.T) {
	ahead := New(Options{Node: "z", Now: func() time.Time { return time.Now().Add(10 * time.Millisecond) }})
	behind := New(Options{Node: "a"})
	testkit.Value(ahead.Remove(numbered(1)))
	testkit.Value(behind.Set(numbered(1), []byte("later"), 0))
	replicate(t, ahead, behind)
	if behind.Len() != 1 {
		t.Error("the earlier removal has ended the override")
	}
}

func TestRemovalsOfNothingDisplaceNoTombstone(t *testing.T) {
	m := New(Options{Node: "a"})
	for i := range replica.MaxTombstones + 1 {
		testkit.Value(m.Remove(numbered(i)))
	}
	if m.replica.Stats().Tombstones > replica.MaxTombstones/2 {
		t.Error("no room is left for the tombstones of real removals")
	}
}
