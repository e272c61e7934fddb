package keyspace

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// expiresFlag is added to the kind of an encoded value that has an expiry.
const expiresFlag = 0x80

// Append appends the stored form of v: its kind (uint8), End (uvarint), and then Int (varint) or
// the length (uvarint) and bytes of Data. A Tree is written as the Data with the same elements.
func (v Value) Append(b []byte) []byte { return v.AppendFlagged(b, false) }

// AppendFlagged is like [Value.Append], and adds a flag that only [ReadFlaggedValue] sees.
func (v Value) AppendFlagged(b []byte, flag bool) []byte {
	kind := byte(v.Kind)
	if v.Expires {
		kind |= expiresFlag
	}
	b = append(b, kind)
	b = codec.AppendFlagged(b, uint64(v.End), flag)

	if v.Kind == Integer {
		return binary.AppendVarint(b, v.Int)
	}
	b = binary.AppendUvarint(b, uint64(v.Size()))
	if v.Tree != nil {
		return v.Tree.root.appendChunk(b)
	}
	return append(b, v.Data...)
}

// ReadValue reads what [Value.Append] has written. It accepts kinds that a later release may add.
func ReadValue(r *codec.Reader) Value {
	v, _ := ReadFlaggedValue(r)
	return v
}

// ReadFlaggedValue reads what [Value.AppendFlagged] has written.
func ReadFlaggedValue(r *codec.Reader) (Value, bool) {
	kind := r.Uint8()
	end, flag := r.Flagged()
	v := Value{
		Kind:    Kind(kind &^ expiresFlag),
		Expires: kind&expiresFlag != 0,
		End:     int64(min(end, MaxExpiry)),
	}
	if v.Kind == Integer {
		v.Int = r.Varint()
		return v, flag
	}

	// Both branches copy the data, so the value does not keep the reader's buffer.
	data := r.Bytes(len(r.Rest))
	c := viewChunk(data)
	if len(c) > maxFlatBytes && c.isCollection(v.Kind) {
		v.setRoot(buildTree(c))
	} else {
		v.Data = string(data)
	}
	return v, flag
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
	length := r.Uint64()
	r.Take(length)
	return state[:len(state)-len(r.Rest)], r.Rest
}
