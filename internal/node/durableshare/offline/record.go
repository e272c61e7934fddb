package offline

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/node/storedcall"
	"github.com/murmurate/murmurate/limiter"
)

// A record's key starts with its kind. IDs and hashes have 64 bits, little-endian. Other numbers are
// signed varints. Records of unknown kinds are ignored, so a later format needs a new kind.
const (
	// kindCall maps a big-endian serial to an entry; see entry.encode.
	kindCall = 'q'
	// kindCount maps a subject, tag and algorithm to units, the period's end and when they were heard.
	kindCount = 'k'
)

// The flags of an entry.
const (
	_ = 1 << iota // releases 0.3 and 0.4 may have set this one
	flagDelivered
)

func readPair(r *codec.Reader) (pair struct{ Hi, Lo uint64 }) {
	pair.Hi = r.Uint64()
	pair.Lo = r.Uint64()
	return pair
}

func countKey(id limiter.CounterID) string {
	return string(codec.AppendWords([]byte{kindCount}, id.Subject.Hi, id.Subject.Lo, id.Tag, uint64(id.Algorithm)))
}

func readCounterID(r *codec.Reader) limiter.CounterID {
	return limiter.CounterID{Subject: readPair(r), Tag: r.Uint64(), Algorithm: limiter.Algorithm(r.Uint64())}
}

func (e *entry) key() string {
	return string(binary.BigEndian.AppendUint64([]byte{kindCall}, e.serial))
}

func (e *entry) encode() []byte {
	flags := codec.FlagIf(e.delivered, flagDelivered)
	b := append(make([]byte, 0, 256), flags)
	b = binary.AppendVarint(b, e.at)
	b, _ = storedcall.Append(b, &e.call) // checkLimits has accepted it
	for _, u := range e.usage {
		b = codec.AppendVarints(b, u.units, u.end)
	}
	return b
}

func (m *Machine) readEntry(r *codec.Reader) *entry {
	flags := r.Uint8()
	e := &entry{delivered: flags&flagDelivered != 0}
	e.at = r.Varint()
	e.call = storedcall.Read(r)
	for i, c := range e.call.Charges {
		e.call.Charges[i].Limit = m.intern(*c.Limit)
		e.usage = append(e.usage, usage{units: r.Varint(), end: r.Varint()})
	}
	return e
}
