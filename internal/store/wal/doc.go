// Package wal stores records in a checksummed log, and compacts it in the background.
//
// A log is a directory. N.base has the live records at the time when N.log was begun, and
// N.log and the segments after it have every change since. [Log.Append] writes one commit to
// the last segment and syncs it. Nothing is indexed or cached: [Log.Replay] reads the files.
//
// Once the segments are half as large as the base, the log begins a new segment M.log. It merges
// the earlier files into M.tmp, syncs that, renames it to M.base and removes them.
//
// A record has a 12-byte header of three little-endian words, and a body:
//
//	header sum  xxHash64 of the file's number, the record's offset and the next two words; low 32 bits
//	size        of the body; bit 31: first of its commit, bit 30: last, bit 29: a deletion
//	body sum    xxHash64 of the body; low 32 bits
//	body        the bucket and the key, each after its length as a uvarint; then the value
//
// The bytes 0x80 and 0 stand for the bucket "counters" and its length.
//
// A reader finds the next record after damage by trying every offset. A header is valid at
// only one offset, so a value that contains a record is not mistaken for one. A segment ends
// with at least 256 zeros, unless it was truncated. Records without a bucket are the log's own:
// a base begins with the format, the first commit of each process ends with it, and Close appends
// an empty commit, which shows that the one before it was complete.
//
// A commit is begun only after the one before it is synced. So only the last can be torn, and
// it is dropped if any part is missing. Anywhere else, a missing part is damage, and costs only
// the records in it. An earlier value of such a record may come back.
package wal
