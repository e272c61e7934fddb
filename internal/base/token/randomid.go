package token

import (
	"crypto/rand"
	"encoding/binary"
)

// RandomID returns an ID of 128 bits from the system's secure random source.
func RandomID[ID ~struct{ Hi, Lo uint64 }]() ID {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	return ID{Hi: binary.LittleEndian.Uint64(b[:8]), Lo: binary.LittleEndian.Uint64(b[8:])}
}
