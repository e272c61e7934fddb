package denials

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// retention is how long denials are reported. Sweep deletes them at most sweepInterval later.
	retention     = 24 * time.Hour
	sweepInterval = time.Hour
)

// Key is a key in one policy.
type Key struct {
	// Policy lacks the policy.InlinePrefix of an inline policy.
	Policy      string
	Inline      bool
	Fingerprint limiter.Subject
}

// History holds the denials that one node has answered. It is safe for concurrent use.
type History struct {
	// Callers can invent inline policies, which must not take the room of the configured ones.
	configured, inline [shardsPerTable]shard

	started time.Time
	sweptAt time.Time
}

// New returns a history that begins now.
func New() *History { return &History{started: time.Now()} }

func (h *History) shardOf(k *Key) *shard {
	if k.Inline {
		return &h.inline[k.Fingerprint.Lo%shardsPerTable]
	}
	return &h.configured[k.Fingerprint.Lo%shardsPerTable]
}

// Add records the denial of a call that asked nothing of the limits. It keeps the strings of its arguments.
func (h *History) Add(k *Key, kind Kind, now time.Time) {
	h.AddCall(k, kind, "", nil, now)
}

// AddCall is like Add, and also replaces the last denied [Call] of k. It copies charges.
func (h *History) AddCall(k *Key, kind Kind, tier string, charges []Charge, now time.Time) {
	h.shardOf(k).add(k, kind, tier, charges, now.UnixNano())
}

// read returns the denials of k, and the Unix time in nanoseconds before which some may be missing.
func (h *History) read(k *Key, now time.Time) (found []series, since int64) {
	oldest := now.Add(-retention).UnixNano()
	h.shardOf(k).withBucket(k, func(b *bucket) { found, since = b.read(k) })
	return dropBefore(found, oldest), max(since, oldest, h.started.UnixNano())
}

// lastCall returns the last denied call of k, or nil.
func (h *History) lastCall(k *Key) (call *Call) {
	h.shardOf(k).withBucket(k, func(b *bucket) { call = b.lastCall(k) })
	return call
}

func (h *History) erase(k *Key) { h.shardOf(k).withBucket(k, func(b *bucket) { b.erase(k) }) }

// Sweep deletes old denials. One goroutine must call it regularly.
func (h *History) Sweep(now time.Time) {
	if now.Sub(h.sweptAt) < sweepInterval {
		return
	}
	h.sweptAt = now
	oldest := now.Add(-retention).UnixNano()
	for i := range shardsPerTable {
		h.configured[i].sweep(oldest)
		h.inline[i].sweep(oldest)
	}
}
