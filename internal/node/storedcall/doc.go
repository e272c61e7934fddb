// Package storedcall encodes a durable call that is kept on disk until an owner has applied it.
//
// IDs and hashes have 64 bits, little-endian. Other numbers are signed varints. The encoding is part
// of the data format.
package storedcall
