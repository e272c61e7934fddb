package decide

import (
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// This file lets the members of a cluster agree on where Redis keys are stored.
//
// Release 0.2 placed a counter by its whole key. Later releases place it by its hash tag, so an
// upgrade has to move some counters. Tables hold only fingerprints, so a counter can move only
// when a client names its key. The cluster is in the Moving phase while any may be left.
//
// A node that starts on the data of 0.2 looks up the latest expiry in its own tables. Each member
// gossips a note, which says until when counters may remain in their old places. All adopt and save
// the latest of these times, so that it outlasts further restarts.

// LayoutUnknown takes the place of a time while the counters in the old places have not been examined.
const LayoutUnknown = math.MaxInt64

// margin allows for clock skew.
const margin = 10 * time.Second

// KeyLayoutOptions configure a [KeyLayout]. All are required. Times are in Unix ms, and 0 means none.
type KeyLayoutOptions struct {
	// Until is the last time that was given to Save, or Unknown if counters of 0.2 were restored.
	Until int64
	// Save stores the time until which counters may remain in the old places. It must not block.
	Save func(until int64)
	// LastExpiry returns the time at which this node's last Redis counter ends.
	LastExpiry func() int64
	Now        func() int64
	Logger     *slog.Logger
}

// KeyLayout follows the notes of a node's cluster. It is safe for concurrent use.
type KeyLayout struct {
	options KeyLayoutOptions
	// movingUntil is the end of the Moving phase, or 0.
	movingUntil atomic.Int64

	mu          sync.Mutex
	own         note
	disagreeing []string // the members with other single-owner databases, sorted
}

// NewKeyLayout returns the Tracker of a node that knows no other member yet.
func NewKeyLayout(o KeyLayoutOptions) *KeyLayout {
	t := &KeyLayout{options: o, own: note{until: o.Until}}
	t.Exchange(nil)
	return t
}

// Moving reports whether counters may remain in their old places.
func (t *KeyLayout) Moving() bool {
	until := t.movingUntil.Load()
	return until != 0 && t.options.Now() < until
}

// SetSingleOwner records that this node serves Redis clients, and gives one owner to each database
// whose bit is set. The Tracker logs the members that differ.
func (t *KeyLayout) SetSingleOwner(databases uint16) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.own.listens = true
	t.own.singleOwner = databases
}

// Exchange takes the notes of the other live members by name, and returns this node's. A note that is
// all zeros may be left out.
func (t *KeyLayout) Exchange(others map[string]string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.followUpgradeLocked(others)
	t.compareSettingsLocked(others)
	own := t.own
	if own.singleOwner == 0 && len(t.disagreeing) == 0 {
		own.listens = false // with default settings, the note never changes and causes no gossip
	}
	return own.encode()
}

// followUpgradeLocked adopts the latest time of all members.
func (t *KeyLayout) followUpgradeLocked(others map[string]string) {
	until := t.own.until
	if until == LayoutUnknown {
		until = t.options.LastExpiry() + margin.Milliseconds()
	}

	for _, text := range others {
		n := decodeNote(text)
		if n.until == LayoutUnknown {
			// A node of release 0.4 gossips this. Only its sessions are refused, so its note arrives.
			// The members would pass the value on to each other, and the phase would never end.
			continue
		}
		until = max(until, n.until)
	}
	if until <= t.options.Now() {
		until = 0
	}
	t.setUntilLocked(until)
	t.movingUntil.Store(until)
}

func (t *KeyLayout) setUntilLocked(until int64) {
	if until != t.own.until {
		t.own.until = until
		t.options.Save(until)
	}
}

func (t *KeyLayout) compareSettingsLocked(others map[string]string) {
	var names []string
	for name, text := range others {
		if n := decodeNote(text); t.own.listens && n.listens && n.singleOwner != t.own.singleOwner {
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
