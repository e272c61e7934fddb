package transport

import (
	"encoding/binary"
	"errors"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// An Execute has no charges on the wire. Its subject is followed by MaxLife (uvarint), the number
// of keys (uvarint), the keys (uint64), and the length (uvarint) and bytes of the body. A reply
// with CodeOK is followed by the status (uint8), and the length (uvarint) and bytes of the
// program's reply.
//
// The number of keys is marked with codec.AppendFlagged, and a keyspace.Control
// follows it: action and database (uint8), the number of versions (uvarint), and the versions (uint64).

var errProgram = errors.New("transport: the program is missing or too large")

func appendProgram(b []byte, p *keyspace.Program) ([]byte, error) {
	if p == nil || len(p.Keys) > keyspace.MaxKeys || len(p.Body) > keyspace.MaxBodyBytes {
		return b, errProgram
	}
	b = binary.AppendUvarint(b, uint64(p.MaxLife))
	b = codec.AppendFlagged(b, uint64(len(p.Keys)), true)
	b = appendControl(b, &p.Control)
	for _, key := range p.Keys {
		b = binary.LittleEndian.AppendUint64(b, key)
	}
	return append(binary.AppendUvarint(b, uint64(len(p.Body))), p.Body...), nil
}

func appendControl(b []byte, c *keyspace.Control) []byte {
	b = append(b, byte(c.Action), byte(c.Database))
	b = binary.AppendUvarint(b, uint64(len(c.Versions)))
	for _, version := range c.Versions {
		b = binary.LittleEndian.AppendUint64(b, version)
	}
	return b
}

// readControl reads the Control of a program with so many keys, and reports whether it is valid.
func readControl(d *codec.Reader, c *keyspace.Control, keys uint64) bool {
	c.Action = keyspace.Action(d.Uint8())
	c.Database = keyspace.Database(d.Uint8())
	versions := d.Uvarint()
	if c.Action > keyspace.Flush || c.Database > keyspace.LastDatabase || versions > keys {
		return false
	}
	for range versions {
		c.Versions = append(c.Versions, d.Uint64())
	}
	return true
}

// decodeProgram reads the fields after the subject of an Execute, and reports whether they are valid.
func (s *callBuffer) decodeProgram(d *codec.Reader, subject limiter.Subject) bool {
	if s.program == nil {
		s.program = new(keyspace.Program)
	}
	p := s.program
	p.MaxLife = int64(min(d.Uvarint(), keyspace.MaxExpiry))
	p.Keys = p.Keys[:0]
	p.Reply = reuse(p.Reply)
	n, hasControl := d.Flagged()
	if !hasControl || n > keyspace.MaxKeys {
		return false
	}
	p.Control = keyspace.Control{}
	if !readControl(d, &p.Control, n) {
		return false
	}
	for range n {
		p.Keys = append(p.Keys, d.Uint64())
	}
	p.Body = append(reuse(p.Body), d.Bytes(keyspace.MaxBodyBytes)...)
	s.call = limiter.NewExecute(subject.Lo, p)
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
