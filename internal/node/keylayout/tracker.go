package keylayout

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Phase is the progress of an upgrade from release 0.2.
type Phase uint8

const (
	// Settled means that every counter is in its new place.
	Settled Phase = iota
	// Mixed means that a live member runs 0.2, so all members use the old places.
	Mixed
	// Moving means that members use the new places, but counters may remain in the old ones.
	Moving
)

// Unknown takes the place of a time while counters are still written to the old places, or have
// not been examined since.
const Unknown = math.MaxInt64

const (
	// A node pauses between Mixed and Moving, so that no counter is in use in both places. It waits
	// minPause for its own calls in flight, and up to maxPause for the other members to leave Mixed.
	minPause, maxPause = 50 * time.Millisecond, time.Second
	// margin allows for clock skew, and for writes of members that leave Mixed later.
	margin = 10 * time.Second
)

// Options configure a [Tracker]. All are required. Times are in Unix ms, and 0 means none.
type Options struct {
	// Until is the last time that was given to Save, or Unknown if counters of 0.2 were restored.
	Until int64
	// Save stores the time until which counters may remain in the old places. It must not block.
	Save func(until int64)
	// LastExpiry returns the time at which this node's last Redis counter ends.
	LastExpiry func() int64
	Now        func() int64
	Logger     *slog.Logger
}

// Tracker follows the notes of a node's cluster. It is safe for concurrent use.
type Tracker struct {
	options Options
	upgrade atomic.Pointer[upgrade] // nil once Settled

	mu          sync.Mutex
	own         note
	othersMixed bool      // another member's time is Unknown
	pauseBegan  time.Time // when this node left Mixed, or else first saw othersMixed
	disagreeing []string  // the members with other single-owner databases, sorted
}

// upgrade is what [Tracker.Phase] reads. It is immutable.
type upgrade struct {
	mixed  bool
	resume time.Time // the end of the pause
	until  int64     // the end of Moving
}

// New returns the Tracker of a node that knows no other member yet.
func New(o Options) *Tracker {
	t := &Tracker{options: o, own: note{until: o.Until}}
	t.Exchange(nil)
	return t
}

// Mixed reports whether the phase is [Mixed]. It does not block.
func (t *Tracker) Mixed() bool {
	u := t.upgrade.Load()
	return u != nil && u.mixed
}

// Phase returns the current phase. Between Mixed and Moving, it blocks for up to a second.
func (t *Tracker) Phase(ctx context.Context) Phase {
	for {
		switch u := t.upgrade.Load(); {
		case u == nil:
			return Settled
		case u.mixed:
			return Mixed
		case time.Now().Before(u.resume) && ctx.Err() == nil:
			time.Sleep(minPause / 5)
		case t.options.Now() < u.until:
			return Moving
		default:
			t.upgrade.CompareAndSwap(u, nil)
		}
	}
}

// SetSingleOwner records that this node serves Redis clients, and gives one owner to each database
// whose bit is set. The Tracker logs the members that differ.
func (t *Tracker) SetSingleOwner(databases uint16) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.own.listens = true
	t.own.singleOwner = databases
}

// Exchange takes the notes of the other live members by name, and returns this node's.
func (t *Tracker) Exchange(others map[string]string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.followUpgrade(others)
	t.compareSettings(others)
	own := t.own
	if own.singleOwner == 0 && len(t.disagreeing) == 0 {
		own.listens = false // with default settings, the note never changes and causes no gossip
	}
	return own.encode()
}

func (t *Tracker) followUpgrade(others map[string]string) {
	var mixed, othersMixed bool
	var until int64
	for _, text := range others {
		switch n, ok := decodeNote(text); {
		case !ok:
			mixed = true
		case n.until == Unknown:
			othersMixed = true
		default:
			until = max(until, n.until)
		}
	}
	if mixed {
		t.setUntil(Unknown)
		t.upgrade.Store(&upgrade{mixed: true})
		return
	}
	if t.own.until != Unknown {
		until = max(until, t.own.until)
	} else if last := t.options.LastExpiry(); last != 0 {
		until = max(until, last+margin.Milliseconds())
	}
	if until <= t.options.Now() {
		until = 0
	}
	t.setUntil(until)
	if t.Mixed() || (othersMixed && !t.othersMixed) {
		t.pauseBegan = time.Now()
	}
	t.othersMixed = othersMixed
	if othersMixed {
		t.upgrade.Store(&upgrade{resume: t.pauseBegan.Add(maxPause), until: Unknown})
	} else {
		t.upgrade.Store(&upgrade{resume: t.pauseBegan.Add(minPause), until: until})
	}
}

func (t *Tracker) setUntil(until int64) {
	if until != t.own.until {
		t.own.until = until
		t.options.Save(until)
	}
}

func (t *Tracker) compareSettings(others map[string]string) {
	var names []string
	for name, text := range others {
		if n, _ := decodeNote(text); t.own.listens && n.listens && n.singleOwner != t.own.singleOwner {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if len(names) > 0 && !slices.Equal(names, t.disagreeing) {
		t.options.Logger.Warn("redis.single_owner_databases differs on other members, so they count the same keys separately; "+
			"set the same value on all nodes", "members", names)
	}
	t.disagreeing = names
}
