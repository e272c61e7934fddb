package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// A message, on the wire and on disk:
//
//	version      1 byte, format
//	then entries, until the end:
//	  subject    16 bytes
//	  counter    uvarint
//	  node       uvarint length, bytes
//	  ended      1 byte, 0 or 1
//	  time       uvarint, milliseconds: since it ended, or until it expires (0 for never)
//	  value      uvarint length, bytes; absent if it has ended
//
// Integers are big-endian. An entry is an update, the header (see appendHeader) or a note (see notes.go).
const (
	format = 1
	// MaxValueBytes bounds the value of an override.
	MaxValueBytes = cluster.MaxOverrideBytes
	// maxCounter is the highest counter accepted from a peer. It leaves room for later
	// versions.
	maxCounter = math.MaxUint64 / 2
	// MaxLife bounds an update's left and age, so that their sums do not overflow.
	MaxLife = 100 * 365 * 24 * time.Hour
)

// errMalformed is wrapped by every error from decoding a message.
var errMalformed = errors.New("invalid overrides")

func appendEntry(b []byte, s *update) []byte {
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

// message is the decoded form of a message.
type message struct {
	// cluster is the sender's, or noCluster if there is no header.
	cluster uint64
	updates []update
	ended   []serialRange
	waits   []dormantWait
}

func decodeMessage(b []byte) (message, error) {
	d := codec.Reader{Rest: b}
	if v := d.Uint8(); d.Bad || v != format {
		return message{}, fmt.Errorf("%w: format %d, this node speaks %d", errMalformed, v, format)
	}
	var m message
	for len(d.Rest) > 0 {
		s := readEntry(&d)
		switch {
		case d.Bad:
			return message{}, fmt.Errorf("%w: cut short, or a field out of range", errMalformed)
		case !cluster.ValidID(s.node):
			return message{}, fmt.Errorf("%w: node %q", errMalformed, s.node)
		case s.isNote():
			if !m.addNote(&s) {
				return message{}, fmt.Errorf("%w: note %q", errMalformed, s.node)
			}
		case s.isHeader():
			m.cluster = s.subject.Lo
		default:
			m.updates = append(m.updates, s)
		}
	}
	return m, nil
}

func readEntry(d *codec.Reader) update {
	s := update{subject: limiter.Subject{Hi: d.BigUint64(), Lo: d.BigUint64()}}
	s.counter = d.Uvarint()
	s.node = string(d.Bytes(cluster.MaxIDBytes))
	ended := d.Uint8()
	if s.counter > maxCounter || ended > 1 {
		d.Fail()
	}
	ms := d.Uvarint()
	if ms > uint64(MaxLife/time.Millisecond) {
		d.Fail()
	}
	s.ended = ended == 1
	if s.ended {
		s.age = time.Duration(ms) * time.Millisecond
		return s
	}
	s.left = time.Duration(ms) * time.Millisecond
	s.value = slices.Clone(d.Bytes(MaxValueBytes))
	return s
}
