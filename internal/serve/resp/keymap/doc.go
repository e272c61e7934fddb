// Package keymap maps Redis keys to subjects, and thereby to owners.
//
// The high half of a subject comes from the whole key. The low half chooses the owner, and comes
// from the key's hash tag, as in Redis Cluster. Release 0.2 took both halves from the whole key;
// package keylayout says when its counters are moved.
package keymap
