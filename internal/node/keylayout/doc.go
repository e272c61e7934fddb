// Package keylayout lets the members of a cluster agree on where Redis keys are stored.
//
// Release 0.2 places a counter by its whole key. Later releases place it by its hash tag, so an
// upgrade has to move some counters. Tables hold only fingerprints, so a counter can move only
// when a client names its key. A cluster goes through the phases [Mixed], [Moving] and [Settled].
//
// Each member gossips a note, which says until when counters may remain in their old places. A
// member without a note runs 0.2. When the last of those has gone, each node looks up the latest
// expiry in its own tables. All adopt and save the latest of these times, so that it outlasts
// further restarts.
package keylayout
