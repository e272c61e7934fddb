package transport

import (
	"encoding/binary"
	"errors"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/counter/countercall"
	"github.com/murmurate/murmurate/internal/keyspace"
	"github.com/murmurate/murmurate/limiter"
)

// An Execute has no charges on the wire. Its subject is followed by MaxLife (uvarint), the number
// of keys (uvarint), the keys (uint64), and the length (uvarint) and bytes of the body. A reply
// with CodeOK is followed by the status (uint8), and the length (uvarint) and bytes of the
// program's reply.

var errProgram = errors.New("transport: the program is missing or too large")

func appendProgram(b []byte, p *keyspace.Program) ([]byte, error) {
	if p == nil || len(p.Keys) > keyspace.MaxKeys || len(p.Body) > keyspace.MaxBodyBytes {
		return b, errProgram
	}
	b = binary.AppendUvarint(b, uint64(p.MaxLife))
	b = binary.AppendUvarint(b, uint64(len(p.Keys)))
	for _, key := range p.Keys {
		b = binary.LittleEndian.AppendUint64(b, key)
	}
	return append(binary.AppendUvarint(b, uint64(len(p.Body))), p.Body...), nil
}

// decodeProgram reads the fields after the subject of an Execute, and reports whether they are valid.
func (s *callBuffer) decodeProgram(d *codec.Reader, subject limiter.Subject) bool {
	if s.program == nil {
		s.program = new(keyspace.Program)
	}
	p := s.program
	p.MaxLife, p.Keys, p.Reply = int64(min(d.Uvarint(), counter.MaxExpiry)), p.Keys[:0], reuse(p.Reply)
	n := d.Uvarint()
	if n > keyspace.MaxKeys {
		return false
	}
	for range n {
		p.Keys = append(p.Keys, d.Uint64())
	}
	p.Body = append(reuse(p.Body), d.Bytes(keyspace.MaxBodyBytes)...)
	s.call = countercall.Execute(subject.Lo, p)
	if len(d.Rest) > 0 {
		s.call.Purpose = limiter.Purpose(d.Uint8() &^ originBits)
	}
	return s.call.Purpose <= limiter.ForEstimate && d.Done()
}

// appendOutcome completes the reply to an Execute. p is nil for other calls.
func appendOutcome(b []byte, v Verdict, p *keyspace.Program) []byte {
	if p == nil || v.Code != CodeOK {
		return b
	}
	return append(binary.AppendUvarint(append(b, byte(p.Status)), uint64(len(p.Reply))), p.Reply...)
}

// readOutcome reads what appendOutcome has written.
func readOutcome(d *codec.Reader, p *keyspace.Program) {
	p.Status = keyspace.Status(d.Uint8())
	p.Reply = append(p.Reply[:0], d.Bytes(len(d.Rest))...)
}
