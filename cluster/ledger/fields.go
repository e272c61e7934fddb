package ledger

import (
	"encoding/binary"
	"time"
)

// fields reads the numbers in a Value's Extra. Those that are missing are 0.
type fields struct{ rest string }

// next is binary.Uvarint for a string. A copy for that function would take longer than the decoding.
func (f *fields) next() (n uint64) {
	rest := f.rest
	for i := range min(len(rest), binary.MaxVarintLen64) {
		n |= uint64(rest[i]&0x7f) << (7 * i)
		if rest[i] < 0x80 {
			f.rest = rest[i+1:]
			return n
		}
	}
	f.rest = ""
	return 0
}

// signed reads a number that binary.AppendVarint has written.
func (f *fields) signed() int64 {
	n := f.next()
	return int64(n>>1) ^ -int64(n&1)
}

func (f *fields) skip(n int) {
	for range n {
		f.next()
	}
}

// text reads a string that follows its length.
func (f *fields) text() string {
	length := f.next()
	s := f.rest[:min(length, uint64(len(f.rest)))]
	f.rest = f.rest[len(s):]
	return s
}

func appendFields(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendText(b []byte, s string) []byte { return append(appendFields(b, uint64(len(s))), s...) }

func appendFlag(b []byte, flag bool) []byte {
	if flag {
		return append(b, 1)
	}
	return append(b, 0)
}

const day = int64(24 * time.Hour)

// packDuration returns a small number for the usual durations, which are whole days or seconds.
// The low bits name the unit: 1 for nanoseconds, 00 for days, and 10 for seconds.
func packDuration(d int64) uint64 {
	switch {
	case d%day == 0:
		return uint64(d/day) << 2
	case d%int64(time.Second) == 0:
		return uint64(d/int64(time.Second))<<2 | 0b10
	default:
		return uint64(d)<<1 | 1
	}
}

func unpackDuration(n uint64) int64 {
	switch n & 0b11 {
	case 0b00:
		return int64(n>>2) * day
	case 0b10:
		return int64(n>>2) * int64(time.Second)
	default:
		return int64(n >> 1)
	}
}
