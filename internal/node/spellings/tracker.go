package spellings

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"
)

// Options configure a [Tracker]. All are required. Times are in Unix ms, and 0 means none.
type Options struct {
	// Separate is the last time that was given to Save.
	Separate int64
	// Save stores the latest time at which spellings may have been counted separately. It must not block.
	Save func(separate int64)
	Now  func() int64
}

// Tracker follows the members of a node's cluster. It is safe for concurrent use.
type Tracker struct {
	options Options
	// separate is the latest time at which spellings may have been counted separately, or 0. It only grows.
	separate  atomic.Int64
	asWritten atomic.Bool
	// united is nil until the node has looked at a key.
	united atomic.Pointer[keySet]
	// forgotten counts the calls of ForgetUnited.
	forgotten atomic.Int64

	mu sync.Mutex // serializes changes of separate and asWritten
}

// New returns the Tracker of a node that knows no other member yet.
func New(o Options) *Tracker {
	t := &Tracker{options: o}
	t.separate.Store(o.Separate)
	return t
}

// AsWritten reports whether a member runs release 0.7, so that a key must be counted as it is written.
func (t *Tracker) AsWritten() bool { return t.asWritten.Load() }

// WereSeparate reports whether spellings have ever been counted separately, and no longer are.
func (t *Tracker) WereSeparate() bool { return t.separate.Load() != 0 && !t.AsWritten() }

// Age returns the time since spellings may last have been counted separately. It is valid if WereSeparate is true.
func (t *Tracker) Age() time.Duration {
	return time.Duration(max(t.options.Now()-t.separate.Load(), 0)) * time.Millisecond
}

// MayBeSeparateAt reports whether spellings may still have been counted separately at a time in Unix ns.
func (t *Tracker) MayBeSeparateAt(wall int64) bool {
	return wall/int64(time.Millisecond) <= t.separate.Load()
}

// SetAsWritten says whether a member runs release 0.7.
func (t *Tracker) SetAsWritten(asWritten bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if asWritten == t.asWritten.Load() {
		return
	}

	// Each node notices the change at another moment, and counts as written until then. So each announces
	// a time of its own, which makes the others look again at the keys that they have united meanwhile.
	t.renewLocked()
	t.asWritten.Store(asWritten)
}

// Renew records that counts of any spelling may have just been stored.
func (t *Tracker) Renew() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.renewLocked()
}

func (t *Tracker) renewLocked() { t.adoptLocked(max(t.options.Now(), t.separate.Load()+1)) }

func (t *Tracker) adoptLocked(separate int64) {
	if separate > t.separate.Load() {
		t.separate.Store(separate)
		t.options.Save(separate)
	}
}

// noteBytes is the length of a note, which is the time as a big-endian number.
const noteBytes = 8

// Note returns what this node tells the others. It is empty if there is nothing to tell.
func (t *Tracker) Note() []byte {
	separate := t.separate.Load()
	if separate == 0 {
		return nil
	}
	return binary.BigEndian.AppendUint64(nil, uint64(separate))
}

// Adopt takes the Note of another member.
func (t *Tracker) Adopt(note []byte) {
	if len(note) < noteBytes {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.adoptLocked(int64(binary.BigEndian.Uint64(note)))
}
