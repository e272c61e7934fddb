// Package backupfile reads and writes backup files, and defines what a backup or a restore
// reports. design/formats.md specifies the format.
//
// A file is a signature, a format number and a sequence of blocks: the [Manifest], the
// ledger's entries, and a SHA-256 checksum of everything before it. [Writer] and [Scan] hold
// one block at a time. The checksum comes last, so a caller must read the whole
// file once before it acts on any part.
//
// The checksum detects damage, not forgery.
package backupfile
