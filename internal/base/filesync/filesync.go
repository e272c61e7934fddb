package filesync

import (
	"flag"
	"os"
	"sync/atomic"
)

var skipped atomic.Bool

// File syncs a file or a directory, like [os.File.Sync].
func File(f *os.File) error {
	if skipped.Load() {
		return nil
	}
	return f.Sync()
}

// Data makes a file's content and length durable, but perhaps not its times.
func Data(f *os.File) error {
	if skipped.Load() {
		return nil
	}
	return syncData(f)
}

// SkipForTests turns all syncs of this process off, or on again. Processes that it starts are not
// affected. Only internal/testkit may call it, and it panics outside a test binary.
func SkipForTests(skip bool) {
	// testing.Testing would link package testing into every program that embeds a node.
	if flag.Lookup("test.run") == nil {
		panic("filesync: only a test may skip syncs")
	}
	skipped.Store(skip)
}
