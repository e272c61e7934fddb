// Package keylayout lets the members of a cluster agree on where Redis keys are stored.
//
// Release 0.2 placed a counter by its whole key. Later releases place it by its hash tag, so an
// upgrade has to move some counters. Tables hold only fingerprints, so a counter can move only
// when a client names its key. The cluster is in the Moving phase while any may be left.
//
// A node that starts on the data of 0.2 looks up the latest expiry in its own tables. Each member
// gossips a note, which says until when counters may remain in their old places. All adopt and save
// the latest of these times, so that it outlasts further restarts.
package keylayout
