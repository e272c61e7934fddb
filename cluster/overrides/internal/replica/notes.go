package replica

import (
	"math"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// A note is an entry of a message that is no update. It has the form of a tombstone that is too old to keep.
// Its version counter is 0, which no update has. In place of a node's name it has its kind
// and a decimal number, and its subject depends on the kind. A node ignores kinds that it does not know.
const (
	// noteSerial has the serial number of the preceding update, as process and number in the subject.
	noteSerial = 's'
	// noteEstimated says that the expiry of the preceding update is an estimate.
	noteEstimated = 'e'
	// noteRange is a serialRange. The subject has its process, first and last, and the number is its counter.
	noteRange = 'r'
	// noteWait is a dormantWait, with the time in seconds. It is only stored.
	noteWait = 'w'

	// noteAge tells a note from the header.
	noteAge = 2 * TombstoneLife
)

// dormantWait says for how much running time a record has been dormant.
type dormantWait struct {
	subject limiter.Subject
	waited  time.Duration
}

func appendNote(b []byte, kind byte, subject limiter.Subject, number uint64) []byte {
	text := strconv.AppendUint([]byte{kind}, number, 10)
	return appendEntry(b, &update{subject: subject, version: version{node: string(text)}, ended: true, age: noteAge})
}

// appendUpdate appends an update with its notes.
func appendUpdate(b []byte, u *update) []byte {
	b = appendEntry(b, u)
	if u.serial != (serial{}) {
		b = appendNote(b, noteSerial, limiter.Subject{Hi: u.serial.process, Lo: uint64(u.serial.number)}, 0)
	}
	if u.estimated {
		b = appendNote(b, noteEstimated, limiter.Subject{}, 0)
	}
	return b
}

func appendRange(b []byte, s *serialRange) []byte {
	return appendNote(b, noteRange, limiter.Subject{Hi: s.process, Lo: uint64(s.first)<<32 | uint64(s.last)}, s.counter)
}

func appendWait(b []byte, w dormantWait) []byte {
	return appendNote(b, noteWait, w.subject, uint64(w.waited/time.Second))
}

func (u *update) isNote() bool { return u.ended && u.counter == 0 && u.age == noteAge }

// addNote adds the content of a note to m, and reports whether it is valid.
func (m *message) addNote(note *update) bool {
	number, err := strconv.ParseUint(note.node[1:], 10, 64)
	hi, lo := note.subject.Hi, note.subject.Lo
	var preceding *update
	if n := len(m.updates); n > 0 && !m.updates[n-1].ended {
		preceding = &m.updates[n-1]
	}

	switch note.node[0] {
	case noteSerial:
		if preceding == nil || lo > math.MaxUint32 {
			return false
		}
		preceding.serial = serial{process: hi, number: uint32(lo)}
	case noteEstimated:
		if preceding == nil {
			return false
		}
		preceding.estimated = true
	case noteRange:
		s := serialRange{process: hi, first: uint32(lo >> 32), last: uint32(lo), counter: number}
		if err != nil || s.first > s.last || s.counter > maxCounter {
			return false
		}
		m.ended = append(m.ended, s)
	case noteWait:
		if err != nil {
			return false
		}
		seconds := min(number, uint64(TombstoneLife/time.Second))
		m.waits = append(m.waits, dormantWait{note.subject, time.Duration(seconds) * time.Second})
	}
	return true
}
