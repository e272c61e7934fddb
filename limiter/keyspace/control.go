package keyspace

// Control is the part of a [Program] that the table acts on, rather than the [Runner].
type Control struct {
	Action Action
	// Database is that of the program's keys.
	Database Database
	// Versions are what a [Watch] has replied for the first keys of the program. If one of those
	// keys has changed since, the program does not run, and its status is [Changed].
	Versions []uint64
}

// Action says what the table does with a [Program]. The numbers travel between nodes.
type Action uint8

const (
	// Run has the Runner run the program's body.
	Run Action = iota
	// Watch replies with the version of each key, as a little-endian uint64.
	Watch
	// Flush deletes the keys of the program's database in the whole partition of its tag. Without a
	// database, it deletes those of all databases.
	Flush
)
