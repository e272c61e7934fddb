package overrides

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/overrides/internal/replica"
	"github.com/murmurate/murmurate/limiter"
)

// disk is an OverrideStore in memory.
type disk struct {
	mu      sync.Mutex
	records map[string][]byte
	broken  bool
	puts    int
}

func (d *disk) Put(records map[string][]byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.puts++
	if d.broken {
		return errors.New("no space left")
	}
	if d.records == nil {
		d.records = make(map[string][]byte)
	}
	for key, value := range records {
		if value == nil {
			delete(d.records, key)
		} else {
			d.records[key] = value
		}
	}
	return nil
}

func (d *disk) setBroken(broken bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken = broken
}

func (d *disk) saved() map[string][]byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.records)
}

// subjects returns for how many subjects the disk has a record.
func (d *disk) subjects() (n int) {
	for key := range d.saved() {
		if len(key) == 16 {
			n++
		}
	}
	return n
}

// overridesOf starts a node's Overrides for the rest of the test. d may be nil.
func overridesOf(t *testing.T, node string, d *disk) *Overrides {
	t.Helper()
	o := Options{Node: node}
	if d != nil {
		o.Store = d
		o.Saved = d.saved()
	}
	return startOverrides(t, o)
}

func startOverrides(t *testing.T, o Options) *Overrides {
	t.Helper()
	m := New(o)
	m.Start()
	t.Cleanup(func() { m.shut() })
	return m
}

// shut ends m as if it was killed.
func (m *Overrides) shut() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	select {
	case <-m.closing:
	default:
		_ = m.Close(ctx)
	}
}

// stats returns m's size, once its goroutines have nothing to do.
func (m *Overrides) stats() replica.Stats {
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.replica.Stats()
}

// replicate sends a's change log to the other nodes, as a new connection does.
func replicate(t *testing.T, a *Overrides, to ...*Overrides) {
	t.Helper()
	for _, b := range to {
		for told := uint64(0); told < a.Head(); {
			var message []byte
			message, told = a.Since(nil, told, 200)
			if len(message) == 0 {
				continue
			}
			if err := b.Merge(message); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func numbered(n int) limiter.Subject { return limiter.Subject{Hi: uint64(n), Lo: 7} }

func set(t *testing.T, m *Overrides, subject int, value string, expiresIn time.Duration) {
	t.Helper()
	if _, err := m.Set(numbered(subject), []byte(value), expiresIn); err != nil {
		t.Fatal(err)
	}
}

func remove(t *testing.T, m *Overrides, subject int, want bool) {
	t.Helper()
	if was, err := m.Remove(numbered(subject)); err != nil || was != want {
		t.Fatalf("removed: %v, %v", was, err)
	}
}

// wantOverrides fails the test unless all nodes have the same overrides in force,
// "1=a 2=b".
func wantOverrides(t *testing.T, when, want string, nodes ...*Overrides) {
	t.Helper()
	for _, m := range nodes {
		var got []string
		for _, o := range m.All() {
			got = append(got, fmt.Sprintf("%d=%s", o.Subject.Hi, o.Value))
		}
		if strings.Join(got, " ") != want || m.Len() != len(got) {
			t.Errorf("%s: %s has %q (%d), want %q", when, m.o.Node, got, m.Len(), want)
		}
	}
}

func TestHighestVersionWins(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := overridesOf(t, "a", nil)
		b := overridesOf(t, "b", nil)
		set(t, a, 1, "from a", 0)
		set(t, b, 1, "from b", 0) // at the same instant: the higher id
		set(t, a, 2, "older", 0)
		time.Sleep(time.Second)
		set(t, b, 2, "newer", 0)
		replicate(t, a, b)
		replicate(t, b, a)
		wantOverrides(t, "after a split", "1=from b 2=newer", a, b)
		set(t, a, 1, "corrected", 0) // with a clock that has not moved
		replicate(t, a, b)
		wantOverrides(t, "later", "1=corrected 2=newer", a, b)
		o, ok := b.Get(numbered(1))
		if !ok || o.Node != "a" || o.Left() != 0 {
			t.Errorf("%+v, %v", o, ok)
		}
	})
}

func TestRemovalIsVersioned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := overridesOf(t, "a", nil)
		b := overridesOf(t, "b", nil)
		away := overridesOf(t, "away", nil)
		set(t, a, 1, "x", 0)
		replicate(t, a, b, away)
		remove(t, b, 1, true)
		remove(t, b, 1, false)
		replicate(t, b, a)
		wantOverrides(t, "removed", "", a, b)
		time.Sleep(replica.TombstoneLife - time.Minute)
		replicate(t, away, a)
		wantOverrides(t, "told of again", "", a)
		replicate(t, a, away)
		wantOverrides(t, "told of the removal", "", away)
		set(t, away, 1, "anew", 0)
		replicate(t, away, a)
		wantOverrides(t, "set again", "1=anew", a, away)
	})
}

// A tombstone is kept for a day. After that the node still rejects the removed override, but
// accepts a new one from a node that has lost its state.
func TestRemovalOutlivesItsTombstone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := overridesOf(t, "a", nil)
		away := overridesOf(t, "away", nil)
		set(t, a, 1, "x", 0)
		set(t, a, 2, "lasting", 0)
		replicate(t, a, away)
		remove(t, a, 1, true)
		time.Sleep(replica.TombstoneLife + 2*replica.SweepInterval)
		if left := a.stats().Tombstones; left != 0 {
			t.Errorf("%d tombstones are left", left)
		}
		replicate(t, away, a)
		wantOverrides(t, "from a node that was away", "2=lasting", a)
		replicate(t, a, away)
		wantOverrides(t, "and there", "2=lasting", away)

		fresh := overridesOf(t, "fresh", nil)
		set(t, fresh, 3, "new", 0)
		replicate(t, fresh, a)
		wantOverrides(t, "from a node without memory", "2=lasting 3=new", a)
	})
}

func TestExpiry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var changes atomic.Int64
		b := startOverrides(t, Options{Node: "b", Changed: func(s []limiter.Subject) { changes.Add(int64(len(s))) }})
		a := overridesOf(t, "a", nil)
		away := overridesOf(t, "away", nil)
		set(t, a, 1, "for good", 0)
		replicate(t, a, away)
		set(t, a, 1, "for now", 45*time.Second)
		set(t, a, 2, "for long", time.Hour)
		time.Sleep(20 * time.Second)
		replicate(t, a, b) // which does not make it longer
		if o, ok := b.Get(numbered(1)); !ok || o.Left() != 25*time.Second {
			t.Errorf("%v are left, %v", o.Left(), ok)
		}
		time.Sleep(25*time.Second - time.Millisecond)
		wantOverrides(t, "before", "1=for now 2=for long", a, b)
		before := changes.Load()
		time.Sleep(2 * minSweepInterval)
		wantOverrides(t, "after", "2=for long", a, b)
		if told := changes.Load() - before; told != 1 {
			t.Errorf("%d changes were told", told)
		}
		replicate(t, away, a)
		wantOverrides(t, "what it had replaced does not come back", "2=for long", a)
		replicate(t, a, away)
		wantOverrides(t, "nor stay", "2=for long", away)
	})
}

func TestLatestSetDeterminesExpiry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := overridesOf(t, "a", nil)
		b := overridesOf(t, "b", nil)
		set(t, a, 1, "short", time.Minute)
		replicate(t, a, b)
		set(t, b, 1, "long", time.Hour)
		replicate(t, b, a)
		time.Sleep(30 * time.Minute)
		wantOverrides(t, "half an hour later", "1=long", a, b)
	})
}

func TestSetRemovesReplacedSubjects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := overridesOf(t, "a", nil)
		b := overridesOf(t, "b", nil)
		set(t, a, 1, "x", 0)
		set(t, a, 2, "y", 0)
		if _, err := a.Set(numbered(3), []byte("z"), 0, numbered(1), numbered(2), numbered(9)); err != nil {
			t.Fatal(err)
		}
		replicate(t, a, b)
		wantOverrides(t, "one for all", "3=z", a, b)
	})
}

func TestOverridesAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := overridesOf(t, "a", nil)
		b := overridesOf(t, "b", nil)
		for n := range cluster.MaxOverrides {
			set(t, a, n, "x", 0)
		}
		_, err := a.Set(numbered(cluster.MaxOverrides), nil, 0)
		if !errors.Is(err, cluster.ErrOverridesFull) {
			t.Errorf("one more: %v", err)
		}
		set(t, a, 5, "instead", 0)
		remove(t, a, 6, true)
		set(t, a, cluster.MaxOverrides, "x", 0)
		set(t, b, cluster.MaxOverrides+1, "x", 0)
		replicate(t, a, b)
		replicate(t, b, a)
		if a.Len() != cluster.MaxOverrides+1 || b.Len() != a.Len() {
			t.Errorf("together %d and %d", a.Len(), b.Len())
		}
		if _, err := a.Set(numbered(1), make([]byte, cluster.MaxOverrideBytes+1), 0); !errors.Is(err, errValueTooLong) {
			t.Errorf("too long: %v", err)
		}
	})
}

func TestTombstonesAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := overridesOf(t, "a", nil)
		away := overridesOf(t, "away", nil)
		set(t, a, 0, "x", 0)
		replicate(t, a, away)
		for n := range replica.MaxTombstones + 1 {
			set(t, a, n, "x", 0)
			remove(t, a, n, true)
			if n%100 == 0 {
				time.Sleep(time.Millisecond)
			}
		}
		time.Sleep(2 * minSweepInterval)
		kept := a.stats()
		if kept.Tombstones > replica.MaxTombstones || kept.Tombstones < replica.MaxTombstones/2 || kept.Logged > 3*replica.MaxTombstones {
			t.Errorf("%d are remembered, %d changes", kept.Tombstones, kept.Logged)
		}
		replicate(t, away, a)
		wantOverrides(t, "removed long ago", "", a)
	})
}

func TestStalePeerGetsTheRecordAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := overridesOf(t, "a", nil)
		b := overridesOf(t, "b", nil)
		set(t, a, 1, "old", 0)
		replicate(t, a, b)
		set(t, a, 1, "new", 0)
		told := a.Head() // and yet b has not heard
		replicate(t, b, a)
		message, _ := a.Since(nil, told, 1000)
		if err := b.Merge(message); err != nil {
			t.Fatal(err)
		}
		wantOverrides(t, "told again", "1=new", a, b)
		for range 3 {
			before := a.Head() + b.Head()
			replicate(t, a, b)
			replicate(t, b, a)
			if again := a.Head() + b.Head() - before; again != 0 {
				t.Errorf("%d changes among equals", again)
			}
		}
	})
}
