package backupfile

import (
	"context"
	"io"

	"github.com/murmurate/murmurate/limiter"
)

// This file only keeps callers in other packages compiling. Delete it with their last use.

// IsForOldReader reports false.
func IsForOldReader(context.Context) bool { return false }

// NewEntryWriter is [NewWriter].
func NewEntryWriter(out io.Writer, m *Manifest) *Writer { return NewWriter(out, m) }

// Write is [Writer.WriteEntries] for plain counts.
func (w *Writer) Write(counts []limiter.WindowCount) error {
	entries := make([]Entry, len(counts))
	for i, c := range counts {
		entries[i].WindowCount = c
	}
	return w.WriteEntries(entries)
}
