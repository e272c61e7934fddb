// Package datadir manages a node's data directory.
//
// [Open] opens the journal. [Dir.Restore] loads the durable counters, [Dir.RestoreMembers]
// returns the members of the last run, and [Dir.CheckIdentity] refuses a directory that
// was written with another identity key. [Dir.LastCluster] returns the settings and
// addresses of the node's cluster. Package journal defines the file format.
//
// [Dir.Close] saves the counters that are not durable in a second file, the snapshot, and
// [Dir.LoadSnapshot] loads it at the next start. In case of a crash, [Dir.KeepCheckpoint] saves
// them while the node runs, and [Dir.LoadCheckpoint] loads that. Neither file holds or replaces
// a count that the journal keeps.
package datadir
