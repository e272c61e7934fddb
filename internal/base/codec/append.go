package codec

import "encoding/binary"

// FlagIf returns flag if set is true, and otherwise 0.
func FlagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}

// AppendWords appends numbers in the form that [Reader.Uint64] reads.
func AppendWords(b []byte, words ...uint64) []byte {
	for _, w := range words {
		b = binary.LittleEndian.AppendUint64(b, w)
	}
	return b
}

// AppendVarints appends numbers in the form that [Reader.Varint] reads.
func AppendVarints(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	return b
}
