// Package store keeps the state of a node that must survive a restart. A node opens its data directory
// as a [Dir] (datadir.go), which has a [Journal] and the snapshot of the other counters.
//
// # The journal
//
// [Open] locks a data directory for this process. A caller gets the records of its [Bucket],
// reads them once with [Records.All], and then writes changes with [Records.Put], which returns
// when they are durable. A node stores its durable counts through [Journal.Entries].
//
// Changes are appended to a log in which every record has a checksum. The log is compacted in
// the background. Open migrates the directory of an earlier release, which cannot open it
// afterwards.
//
// A record that Put has acknowledged survives a failure of any later write, sync or rename, a
// crash of the process, and a power loss if the disk honors syncs. A Put that fails is rolled
// back as soon as the disk accepts a write. Reads never return corrupt data. Damage costs only
// the damaged records, though an earlier value of one may come back. Open reports damage; damage
// that happens while the process runs may go unnoticed.
//
// [Journal.Trouble] reports that a write has failed. While a node uses the journal,
// it also reports within a second that the directory was removed or replaced.
package store
