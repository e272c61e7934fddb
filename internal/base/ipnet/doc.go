// Package ipnet works with IP addresses and networks.
//
// A [Table] finds the networks of a fixed list that contain an address.
// Two networks are either disjoint, or one contains the other. So if they are sorted by their first
// address, every network that contains an address is the last one that begins at or before that
// address, or encloses that one. A lookup is a binary search and a walk outwards, and allocates nothing.
package ipnet
