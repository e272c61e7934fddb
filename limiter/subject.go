package limiter

import (
	"fmt"
	"strconv"
	"strings"
)

// Subject is the keyed fingerprint of a namespace and a key. It identifies who is limited
// without revealing the key. All limits of one policy on one key share a subject, so they
// are stored together and decided atomically.
type Subject struct{ Hi, Lo uint64 }

const (
	subjectPrefix = "fp:"
	halfDigits    = 16 // hexadecimal digits in each of Hi and Lo
)

// Point returns the subject's position on the 64-bit hash ring, which determines its
// partition. It depends only on Lo, which all of the subject's counters share.
func (s Subject) Point() uint64 { return pointOf(s.Lo) }

// pointOf spreads even sequential values over the ring by Fibonacci hashing (Knuth, TAOCP 3, 6.4).
func pointOf(lo uint64) uint64 { return lo * 0x9e3779b97f4a7c15 }

// String returns "fp:" followed by 32 hexadecimal digits.
func (s Subject) String() string { return fmt.Sprintf("%s%016x%016x", subjectPrefix, s.Hi, s.Lo) }

// ParseSubject parses the format of [Subject.String]. ok is false for any other text.
func ParseSubject(text string) (s Subject, ok bool) {
	digits, marked := strings.CutPrefix(text, subjectPrefix)
	if !marked || len(digits) != 2*halfDigits {
		return Subject{}, false
	}
	hi, errHi := strconv.ParseUint(digits[:halfDigits], 16, 64)
	lo, errLo := strconv.ParseUint(digits[halfDigits:], 16, 64)
	if errHi != nil || errLo != nil {
		return Subject{}, false
	}
	return Subject{Hi: hi, Lo: lo}, true
}
