package decide

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"
)

// This file lets the members of a cluster agree on whether the spellings of a key may have separate counts.
//
// Releases up to 0.7 count a check with the key "acme" apart from requests with the key "attr:customer=acme". While
// such a node is a member, all nodes do the same. Afterwards they count both under the second key, and move the counts
// of the first there. Tables hold only fingerprints, so a count can move only when a caller names its key.
//
// A node must therefore look for such counts, which costs a call. It does so only if there can be any. For that, the
// members gossip and save the latest time at which some may have been stored: when a member ran 0.7, when a node
// started on a directory that 0.7 had written, or when a backup was restored. A cluster that has seen none of
// these never looks. In any other, each node remembers the keys at which it has looked.

// SpellingsOptions configure a [Spellings]. All are required. Times are in Unix ms, and 0 means none.
type SpellingsOptions struct {
	// Separate is the last time that was given to Save.
	Separate int64
	// Save stores the latest time at which spellings may have been counted separately. It must not block.
	Save func(separate int64)
	Now  func() int64
}

// Spellings follows the members of a node's cluster. It is safe for concurrent use.
type Spellings struct {
	options SpellingsOptions
	// separate is the latest time at which spellings may have been counted separately, or 0. It only grows.
	separate  atomic.Int64
	asWritten atomic.Bool
	// united is nil until the node has looked at a key.
	united atomic.Pointer[keySet]
	// forgotten counts the calls of ForgetUnited.
	forgotten atomic.Int64

	mu sync.Mutex // serializes changes of separate and asWritten
}

// NewSpellings returns the Tracker of a node that knows no other member yet.
func NewSpellings(o SpellingsOptions) *Spellings {
	t := &Spellings{options: o}
	t.separate.Store(o.Separate)
	return t
}

// AsWritten reports whether a member runs release 0.7, so that a key must be counted as it is written.
func (t *Spellings) AsWritten() bool { return t.asWritten.Load() }

// WereSeparate reports whether spellings have ever been counted separately, and no longer are.
func (t *Spellings) WereSeparate() bool { return t.separate.Load() != 0 && !t.AsWritten() }

// Age returns the time since spellings may last have been counted separately. It is valid if WereSeparate is true.
func (t *Spellings) Age() time.Duration {
	return time.Duration(max(t.options.Now()-t.separate.Load(), 0)) * time.Millisecond
}

// MayBeSeparateAt reports whether spellings may still have been counted separately at a time in Unix ns.
func (t *Spellings) MayBeSeparateAt(wall int64) bool {
	return wall/int64(time.Millisecond) <= t.separate.Load()
}

// SetAsWritten says whether a member runs release 0.7.
func (t *Spellings) SetAsWritten(asWritten bool) {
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
func (t *Spellings) Renew() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.renewLocked()
}

func (t *Spellings) renewLocked() { t.adoptLocked(max(t.options.Now(), t.separate.Load()+1)) }

func (t *Spellings) adoptLocked(separate int64) {
	if separate > t.separate.Load() {
		t.separate.Store(separate)
		t.options.Save(separate)
	}
}

// noteBytes is the length of a note, which is the time as a big-endian number.
const noteBytes = 8

// Note returns what this node tells the others. It is empty if there is nothing to tell.
func (t *Spellings) Note() []byte {
	separate := t.separate.Load()
	if separate == 0 {
		return nil
	}
	return binary.BigEndian.AppendUint64(nil, uint64(separate))
}

// Adopt takes the Note of another member.
func (t *Spellings) Adopt(note []byte) {
	if len(note) < noteBytes {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.adoptLocked(int64(binary.BigEndian.Uint64(note)))
}
