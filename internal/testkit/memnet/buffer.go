package memnet

// buffer is a queue of bytes that reuses its memory.
type buffer struct {
	bytes []byte
	start int // index of the first unread byte
}

func (b *buffer) len() int { return len(b.bytes) - b.start }

func (b *buffer) add(p []byte) {
	if b.start > 0 && len(b.bytes)+len(p) > cap(b.bytes) {
		b.bytes = b.bytes[:copy(b.bytes, b.bytes[b.start:])]
		b.start = 0
	}
	b.bytes = append(b.bytes, p...)
}

// take moves up to len(p) bytes from the front of b into p, and returns their number.
func (b *buffer) take(p []byte) int {
	n := copy(p, b.bytes[b.start:])
	b.start += n
	if b.start == len(b.bytes) {
		b.bytes = b.bytes[:0]
		b.start = 0
	}
	return n
}
