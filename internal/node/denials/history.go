package denials

import (
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// retention is how long denials are reported. Sweep deletes them at most sweepInterval later.
	retention     = 24 * time.Hour
	sweepInterval = time.Hour

	bucketsPerTable = 1024
)

// Key is a key in one policy.
type Key struct {
	// Policy lacks the policy.InlinePrefix of an inline policy.
	Policy      string
	Inline      bool
	Fingerprint limiter.Subject
}

// table finds buckets by fingerprint. Each is allocated by its first denial.
type table [bucketsPerTable]atomic.Pointer[bucket]

// History holds the denials that one node has answered. It is safe for concurrent use.
type History struct {
	// Callers can invent inline policies, which must not take the room of the configured ones.
	configured, inline table

	started time.Time
	sweptAt time.Time
}

// New returns a history that begins now.
func New() *History { return &History{started: time.Now()} }

func (h *History) bucketOf(k *Key) *atomic.Pointer[bucket] {
	t := &h.configured
	if k.Inline {
		t = &h.inline
	}
	return &t[k.Fingerprint.Lo%bucketsPerTable]
}

// Add records one denial. It keeps the strings of its arguments.
func (h *History) Add(k *Key, cause Cause, now time.Time) {
	place := h.bucketOf(k)
	if place.Load() == nil {
		place.CompareAndSwap(nil, new(bucket))
	}
	place.Load().add(k, cause, now)
}

// read returns the denials of k, and the Unix time in nanoseconds before which some may be missing.
func (h *History) read(k *Key, now time.Time) (found []series, since int64) {
	oldest := now.Add(-retention).UnixNano()
	if b := h.bucketOf(k).Load(); b != nil {
		found, since = b.read(k)
	}
	return dropBefore(found, oldest), max(since, oldest, h.started.UnixNano())
}

func (h *History) erase(k *Key) {
	if b := h.bucketOf(k).Load(); b != nil {
		b.erase(k)
	}
}

// Sweep deletes old denials. One goroutine must call it regularly.
func (h *History) Sweep(now time.Time) {
	if now.Sub(h.sweptAt) < sweepInterval {
		return
	}
	h.sweptAt = now
	for _, t := range []*table{&h.configured, &h.inline} {
		for i := range t {
			if b := t[i].Load(); b != nil {
				b.sweep(now.Add(-retention).UnixNano())
			}
		}
	}
}
