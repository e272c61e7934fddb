package overrides

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

// Overrides on the wire and on disk:
//
//	version      1 byte, overrideFormat
//	then, until the end:
//	  subject    16 bytes
//	  counter    uvarint
//	  node       uvarint length, bytes
//	  ended      1 byte, 0 or 1
//	  time       uvarint, milliseconds: since it ended, or until it expires (0 for never)
//	  value      uvarint length, bytes; absent if it has ended
//
// Integers are big-endian.
const (
	overrideFormat = 1
	// MaxOverrideBytes bounds the value of an override.
	MaxOverrideBytes = 8 << 10
	// maxCounter is the highest counter accepted from a peer. It leaves room for later
	// versions.
	maxCounter = math.MaxUint64 / 2
	// maxOverrideTime bounds an update's left and age, so that their sums do not overflow.
	maxOverrideTime = 100 * 365 * 24 * time.Hour
)

// errMalformed is wrapped by every error from decoding a message.
var errMalformed = errors.New("invalid overrides")

func appendUpdate(b []byte, s *update) []byte {
	b = appendSubject(b, s.subject)
	b = binary.AppendUvarint(b, s.counter)
	b = binary.AppendUvarint(b, uint64(len(s.node)))
	b = append(b, s.node...)
	if s.ended {
		return appendMilliseconds(append(b, 1), s.age)
	}
	b = appendMilliseconds(append(b, 0), s.left)
	b = binary.AppendUvarint(b, uint64(len(s.value)))
	return append(b, s.value...)
}

func appendSubject(b []byte, s limiter.Subject) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, s.Hi), s.Lo)
}

// appendMilliseconds appends d, rounded up so that no override expires early and a short
// remainder does not become 0, which means never.
func appendMilliseconds(b []byte, d time.Duration) []byte {
	return binary.AppendUvarint(b, uint64((d+time.Millisecond-1)/time.Millisecond))
}

// decodeUpdates decodes a message.
func decodeUpdates(b []byte) ([]update, error) {
	d := codec.Reader{Rest: b}
	if v := d.Uint8(); d.Bad || v != overrideFormat {
		return nil, fmt.Errorf("%w: format %d, this node speaks %d", errMalformed, v, overrideFormat)
	}
	var all []update
	for len(d.Rest) > 0 {
		s := readUpdate(&d)
		switch {
		case d.Bad:
			return nil, fmt.Errorf("%w: cut short, or a field out of range", errMalformed)
		case !base.ValidID(s.node):
			return nil, fmt.Errorf("%w: node %q", errMalformed, s.node)
		}
		all = append(all, s)
	}
	return all, nil
}

func readUpdate(d *codec.Reader) update {
	s := update{subject: limiter.Subject{Hi: d.BigUint64(), Lo: d.BigUint64()}}
	s.counter = d.Uvarint()
	s.node = string(d.Bytes(base.MaxIDBytes))
	ended := d.Uint8()
	if s.counter > maxCounter || ended > 1 {
		d.Fail()
	}
	ms := d.Uvarint()
	if ms > uint64(maxOverrideTime/time.Millisecond) {
		d.Fail()
	}
	s.ended = ended == 1
	if s.ended {
		s.age = time.Duration(ms) * time.Millisecond
		return s
	}
	s.left = time.Duration(ms) * time.Millisecond
	s.value = slices.Clone(d.Bytes(MaxOverrideBytes))
	return s
}
