package keyspace

import (
	"encoding/binary"
	"math"
)

// Score is the encoded score of a member of a sorted set. Scores have the order of their numbers.
type Score uint64

const signBit = 1 << 63

// ScoreOf encodes a number, which must not be NaN.
func ScoreOf(number float64) Score {
	// The bits of a float grow with its magnitude. Inverting them reverses that order for negative
	// numbers, and the sign bit puts all other numbers above those.
	if number < 0 {
		return Score(^math.Float64bits(number))
	}
	return Score(math.Float64bits(number) | signBit)
}

// Float returns the number that s encodes.
func (s Score) Float() float64 {
	if s&signBit == 0 {
		return math.Float64frombits(uint64(^s))
	}
	return math.Float64frombits(uint64(s &^ signBit))
}

// cutScore splits an element of a sorted set. One that is too short is an empty member with score 0.
func cutScore(element string) (score Score, member string) {
	if len(element) < scoreBytes {
		return signBit, ""
	}
	return Score(binary.BigEndian.Uint64([]byte(element[:scoreBytes]))), element[scoreBytes:]
}

// sortsBefore reports whether an element of a sorted set comes before a score and member.
func sortsBefore(element string, score Score, member string) bool {
	s, m := cutScore(element)
	return s < score || (s == score && m < member)
}
