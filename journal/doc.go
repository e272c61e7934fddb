// Package journal keeps on disk what must outlive a process. It is low-level: a node opens it
// when it has a data directory.
//
// [Open] takes a data directory for this process alone. A caller asks for the records of its
// [Bucket], reads them once with [Records.All], and then writes what has changed with
// [Records.Put], which returns when it is durable. [Counters] does the same for durable
// counters, and writes all changes that wait at one moment with one sync.
//
// Changes are appended to a log in which every record has a checksum. The log is compacted in
// the background. Open migrates the data file of an earlier release, which cannot open the
// directory afterwards.
//
// What Put has acknowledged survives a failure of any later write, sync or rename, a crash of
// the process, and a power loss if the disk honours syncs. A Put that fails is rolled back as
// soon as the disk accepts a write. What is read was written. Damage costs only the damaged
// records, though an earlier value of one may come back. Open reports it; damage that happens
// while the process runs may go unnoticed.
//
// [Journal.Trouble] reports within a second that a write has failed, or that the directory was
// removed or replaced.
package journal
