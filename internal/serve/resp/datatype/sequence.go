package datatype

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/murmurate/murmurate/internal/keyspace"
	"github.com/murmurate/murmurate/internal/serve/resp/protocol"
)

const offsetBytes, scoreBytes = 4, 8

// sequence reads the encoding of a collection.
type sequence struct {
	kind keyspace.Kind
	data string
	n    int // the number of elements; their offsets are inside data
}

// open returns the elements of v. A missing key has none.
func open(v *keyspace.Value, kind keyspace.Kind) (sequence, protocol.Failure) {
	s := sequence{kind: kind, data: v.Data}
	switch {
	case v.Kind == keyspace.Missing:
		return s, ""
	case v.Kind != kind:
		return s, protocol.ErrWrongType
	case len(s.data) < offsetBytes:
		return s, errDamaged
	}
	first := int(binary.LittleEndian.Uint32([]byte(s.data[:offsetBytes])))
	if first <= 0 || first > len(s.data) || first%(offsetBytes*s.width()) != 0 {
		return s, errDamaged
	}
	s.n = first / offsetBytes
	return s, ""
}

// width returns the number of elements for each field, item or member.
func (s sequence) width() int {
	if s.kind == keyspace.Hash {
		return 2
	}
	return 1
}

// prefix returns the number of bytes before the text of an element.
func (s sequence) prefix() int {
	if s.kind == keyspace.SortedSet {
		return scoreBytes
	}
	return 0
}

// offset returns where element i begins. The result is at most len(s.data).
func (s sequence) offset(i int) int {
	if i == s.n {
		return len(s.data)
	}
	i *= offsetBytes
	return int(min(binary.LittleEndian.Uint32([]byte(s.data[i:i+offsetBytes])), uint32(len(s.data))))
}

// text returns element i without its score.
func (s sequence) text(i int) string {
	end := s.offset(i + 1)
	return s.data[min(s.offset(i)+s.prefix(), end):end]
}

// score returns the score of element i of a sorted set.
func (s sequence) score(i int) float64 {
	element := s.data[s.offset(i):]
	if len(element) < scoreBytes {
		return 0
	}
	bits := binary.BigEndian.Uint64([]byte(element[:scoreBytes]))
	if bits&signBit == 0 {
		return math.Float64frombits(^bits)
	}
	return math.Float64frombits(bits &^ signBit)
}

const signBit = 1 << 63

func appendScore(b []byte, score float64) []byte {
	if score < 0 {
		return binary.BigEndian.AppendUint64(b, ^math.Float64bits(score))
	}
	return binary.BigEndian.AppendUint64(b, math.Float64bits(score)|signBit)
}

// check fails if elements of r overlap, which could make a reply far larger than the value.
func (s sequence) check(r span) protocol.Failure {
	for i := r.from; i < r.to; i++ {
		if s.offset(i) > s.offset(i+1) {
			return errDamaged
		}
	}
	return ""
}

// find returns the index of a field or member, or -1.
func (s sequence) find(name string) int {
	width, prefix := s.width(), s.prefix()
	for i := 0; i < s.n; i += width {
		from, to := s.offset(i)+prefix, s.offset(i+1)
		// The members of a log are mostly timestamps, which differ at their ends.
		if to-from == len(name) && (name == "" || s.data[to-1] == name[len(name)-1]) && s.data[from:to] == name {
			return i
		}
	}
	return -1
}

// few is how many names a command can handle on the stack.
const few = 8

// match is a field or member that a command names.
type match struct {
	at int // its index in the sequence, or -1
	// first is the index of the first match with the same name. In that match, last is the index of the last.
	first, last int
}

// findAll appends to an empty slice the matches of args[0], args[step], args[2*step] and so on.
func (s sequence) findAll(matches []match, args []string, step int) []match {
	n := (len(args) + step - 1) / step
	matches = slices.Grow(matches, n)[:n]
	if n <= few {
		for i := range matches {
			first := 0
			for args[first*step] != args[i*step] {
				first++
			}
			matches[i] = match{at: s.find(args[i*step]), first: first}
			matches[first].last = i
		}
		return matches
	}
	firsts := make(map[string]int, n)
	for i := n - 1; i >= 0; i-- {
		firsts[args[i*step]], matches[i].at = i, -1
	}
	for at := 0; at < s.n; at += s.width() {
		if first, ok := firsts[s.text(at)]; ok {
			matches[first].at = at
		}
	}
	for i := range matches {
		first := firsts[args[i*step]]
		matches[i] = match{at: matches[first].at, first: first}
		matches[first].last = i
	}
	return matches
}
