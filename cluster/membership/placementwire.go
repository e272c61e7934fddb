package membership

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/codec"
)

// The placement on the wire:
//
//	version      1 byte, placementVersion
//	shared       8 bytes, what all members must share
//	count        uvarint, at most maxPlacement
//	count times, ids strictly ascending:
//	  id         uvarint length, bytes
//	  incarnation uvarint
//	  state      1 byte
//	  age        uvarint, milliseconds, only of members that are gone
//
// Integers are big-endian. Nothing may follow.
const (
	placementVersion = 1
	// maxPlacement bounds the members and tombstones of one placement.
	maxPlacement = 16384
)

// ErrPlacement is wrapped by the error for a placement that cannot be merged.
var ErrPlacement = errors.New("invalid placement")

func placementError(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrPlacement}, args...)...)
}

// encodePlacement returns the wire form of entries, whose ids ascend.
func encodePlacement(shared uint64, entries []wireEntry) []byte {
	b := make([]byte, 0, 16+32*len(entries))
	b = append(b, placementVersion)
	b = binary.BigEndian.AppendUint64(b, shared)
	b = binary.AppendUvarint(b, uint64(len(entries)))
	for _, e := range entries {
		b = binary.AppendUvarint(b, uint64(len(e.id)))
		b = append(b, e.id...)
		b = binary.AppendUvarint(b, e.incarnation)
		b = append(b, byte(e.state))
		if e.state.Gone() {
			b = binary.AppendUvarint(b, uint64(e.age.Milliseconds()))
		}
	}
	return b
}

// decodePlacement is the inverse of encodePlacement. It returns ErrPlacement if b is malformed,
// or if the sender's Options.Shared differs from shared.
func decodePlacement(shared uint64, b []byte) ([]wireEntry, error) {
	d := codec.Reader{Rest: b}
	if v := d.Uint8(); !d.Bad && v != placementVersion {
		return nil, placementError("version %d, this node speaks %d", v, placementVersion)
	}
	if s := d.BigUint64(); !d.Bad && s != shared {
		return nil, placementError("%s", otherShared)
	}
	count := d.Uvarint()
	if count > maxPlacement {
		return nil, placementError("%d members, at most %d", count, maxPlacement)
	}
	var entries []wireEntry
	for range count {
		e := wireEntry{id: string(d.Bytes(cluster.MaxIDBytes))}
		e.incarnation = d.Uvarint()
		e.state = cluster.State(d.Uint8())
		if e.state.Gone() {
			// All ages from tombstoneLife on are equivalent.
			ms := min(d.Uvarint(), uint64(tombstoneLife.Milliseconds()))
			e.age = time.Duration(ms) * time.Millisecond
		}
		switch {
		case d.Bad:
			return nil, placementError("cut short")
		case !cluster.ValidID(e.id):
			return nil, placementError("member id %q", e.id)
		case len(entries) > 0 && e.id <= entries[len(entries)-1].id:
			return nil, placementError("members out of order at %q", e.id)
		case !e.state.Known():
			return nil, placementError("member %s in unknown %v", e.id, e.state)
		}
		entries = append(entries, e)
	}
	if d.Bad || len(d.Rest) > 0 {
		return nil, placementError("cut short, or bytes after the end")
	}
	return entries, nil
}
