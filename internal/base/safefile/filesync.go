package safefile

import (
	"flag"
	"os"
	"sync/atomic"
)

// This file makes what was written to a file durable. Every sync of the product goes
// through it, so that tests on virtual time can leave them out: one takes about 18 ms on a Mac.

var skipped atomic.Bool

// Sync syncs a file or a directory, like [os.File.Sync].
func Sync(f *os.File) error {
	if skipped.Load() {
		return nil
	}
	return f.Sync()
}

// SyncData makes a file's content and length durable, but perhaps not its times.
func SyncData(f *os.File) error {
	if skipped.Load() {
		return nil
	}
	return syncData(f)
}

// SkipSyncsForTests turns all syncs of this process off, or on again. Processes that it starts are not
// affected. Only internal/testkit may call it, and it panics outside a test binary.
func SkipSyncsForTests(skip bool) {
	// testing.Testing would link package testing into every program that embeds a node.
	if flag.Lookup("test.run") == nil {
		panic("filesync: only a test may skip syncs")
	}
	skipped.Store(skip)
}
