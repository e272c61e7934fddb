// Package datadir manages a node's data directory.
//
// [Open] opens the journal. [Dir.Restore] loads the durable counters, [Dir.LastPlacement]
// returns the members of the last run, and [Dir.CheckIdentity] detects a directory that
// was written with another identity key. The records of such a directory are kept, but
// do not apply. Package journal defines the file format.
package datadir
