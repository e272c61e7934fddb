package decide

import "encoding/binary"

// note is what a member gossips. Its encoding is until in 8 bytes, singleOwner in 2, and listens
// in 1. Integers are big-endian. Further bytes belong to other packages, and are ignored.
type note struct {
	// until is when the last counter in an old place ends, in Unix ms, or 0 or Unknown.
	until int64
	// singleOwner has a bit for each database with one owner. It is valid if listens is set.
	singleOwner uint16
	listens     bool
}

// LayoutNoteBytes is the length of a note.
const LayoutNoteBytes = 11

func (n note) encode() string {
	var b [LayoutNoteBytes]byte
	binary.BigEndian.PutUint64(b[:], uint64(n.until))
	binary.BigEndian.PutUint16(b[8:], n.singleOwner)
	if n.listens {
		b[10] = 1
	}
	return string(b[:])
}

// decodeNote returns the zero note for a member that has none.
func decodeNote(text string) note {
	b := []byte(text)
	if len(b) < LayoutNoteBytes {
		return note{}
	}
	return note{int64(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint16(b[8:]), b[10] != 0}
}
