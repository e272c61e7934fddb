package keyspace

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/counter"
)

// expiresFlag is added to the kind of an encoded value that has an expiry.
const expiresFlag = 0x80

// Append appends the stored form of v: its kind (uint8), End (uvarint), and then Int (varint) or
// the length (uvarint) and bytes of Data.
func (v Value) Append(b []byte) []byte {
	kind := byte(v.Kind)
	if v.Expires {
		kind |= expiresFlag
	}
	b = binary.AppendUvarint(append(b, kind), uint64(v.End))
	if v.Kind == Integer {
		return binary.AppendVarint(b, v.Int)
	}
	return append(binary.AppendUvarint(b, uint64(len(v.Data))), v.Data...)
}

// ReadValue reads what [Value.Append] has written. It accepts kinds that a later release may add.
func ReadValue(r *codec.Reader) Value {
	kind := r.Uint8()
	v := Value{Kind: Kind(kind &^ expiresFlag), Expires: kind&expiresFlag != 0, End: int64(min(r.Uvarint(), counter.MaxExpiry))}
	if v.Kind == Integer {
		v.Int = r.Varint()
	} else {
		v.Data = string(r.Bytes(len(r.Rest)))
	}
	return v
}

// The encoded state of a partition that has values begins with a section for them: SectionMark,
// and the length of the rest of the section (uint64). The state as release 0.2 reads it follows.
const (
	SectionMark        = 2
	SectionHeaderBytes = 9
)

// CutSection splits an encoded state after the section of its values, which is empty if it has none.
func CutSection(state []byte) (section, rest []byte) {
	r := codec.Reader{Rest: state}
	if r.Uint8() != SectionMark {
		return nil, state
	}
	r.Take(r.Uint64())
	return state[:len(state)-len(r.Rest)], r.Rest
}
