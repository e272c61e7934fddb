package ledger

import (
	"encoding/binary"
	"encoding/hex"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// RowID identifies one period of an account. It consists of hexadecimal digits.
type RowID [32]byte

func (id RowID) String() string { return string(id[:]) }

// RowID returns the ID of the account's period that has the given end. It is derived from what no setting,
// reset or restore changes, so the periods that earlier releases have stored have one too.
//
// Users store the IDs that they have billed. A change of this function would make them bill every row again.
func (a *Account) RowID(end int64) (id RowID) {
	var buf [48]byte
	identity := codec.AppendWords(buf[:0], a.Policy, a.Fingerprint.Hi, a.Fingerprint.Lo, a.Tag, uint64(end))
	var sum [16]byte
	binary.BigEndian.PutUint64(sum[:8], xxhash.Sum64(identity))

	// Each half hashes the words in another order, so that the halves do not collide together.
	identity = codec.AppendWords(buf[:0], uint64(end), a.Tag, a.Policy, a.Fingerprint.Hi, a.Fingerprint.Lo)
	binary.BigEndian.PutUint64(sum[8:], xxhash.Sum64(identity))
	hex.Encode(id[:], sum[:])
	return id
}
