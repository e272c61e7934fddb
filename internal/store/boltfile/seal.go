package boltfile

import (
	"crypto/sha256"
	"encoding/binary"
)

// sealBytes is the length of the checksum that precedes a stored ("sealed") value.
const sealBytes = 8

// checksum returns the checksum of a record's bucket, key and value. It is not a CRC, because
// the CRCs of similar records cancel out in a bucket's sum.
func checksum(bucket string, key, value []byte) uint64 {
	b := make([]byte, 0, 2*binary.MaxVarintLen64+len(bucket)+len(key)+len(value))
	b = binary.AppendUvarint(b, uint64(len(bucket)))
	b = append(b, bucket...)
	b = binary.AppendUvarint(b, uint64(len(key)))
	b = append(b, key...)
	b = append(b, value...)

	sum := sha256.Sum256(b)
	return binary.BigEndian.Uint64(sum[:])
}

// unseal returns the value in sealed, and reports whether it matches its checksum.
func unseal(bucket string, key, sealed []byte) (value []byte, ok bool) {
	if len(sealed) < sealBytes {
		return nil, false
	}
	value = sealed[sealBytes:]
	return value, sumOf(sealed) == checksum(bucket, key, value)
}

// sumOf returns the checksum at the start of sealed, or 0 if there is none. A bucket's sum is
// the XOR of its records' checksums, and is stored in the same format.
func sumOf(sealed []byte) uint64 {
	if len(sealed) < sealBytes {
		return 0
	}
	return binary.BigEndian.Uint64(sealed)
}
