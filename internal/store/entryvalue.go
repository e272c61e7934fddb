package store

import (
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/base/codec"
)

// The value of a ledger entry begins with one of these bytes, which says how its End follows. Then come
// its Units as a varint, and its Extra.
const (
	endInSeconds     = 0x10 // as a uint32; most periods end on a whole second
	endInNanoseconds = 0x11 // as an int64
)

func appendValue(b []byte, v ledger.Value) []byte {
	seconds := uint32(v.End / int64(time.Second))
	if int64(seconds)*int64(time.Second) == v.End {
		b = append(b, endInSeconds)
		b = binary.LittleEndian.AppendUint32(b, seconds)
	} else {
		b = append(b, endInNanoseconds)
		b = binary.LittleEndian.AppendUint64(b, uint64(v.End))
	}
	b = binary.AppendVarint(b, v.Units)
	return append(b, v.Extra...)
}

// decodeValue reads the value of an entry or a counter. For a deletion, a later version or an invalid
// record, it returns the zero Value and false.
func decodeValue(b []byte) (v ledger.Value, ok bool) {
	r := codec.Reader{Rest: b}
	switch r.Uint8() {
	case counterVersion:
		v.End = int64(r.Uint64())
		v.Units = int64(r.Uint64())
	case endInSeconds:
		if seconds := r.Take(4); !r.Bad {
			v.End = int64(binary.LittleEndian.Uint32(seconds)) * int64(time.Second)
		}
		v.Units = r.Varint()
	case endInNanoseconds:
		v.End = int64(r.Uint64())
		v.Units = r.Varint()
	default:
		r.Fail()
	}
	if r.Bad {
		return ledger.Value{}, false
	}
	v.Extra = string(r.Rest)
	return v, true
}
