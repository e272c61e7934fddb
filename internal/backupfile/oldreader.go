package backupfile

import "context"

type oldReaderKey struct{}

// ForOldReader returns a context in which a backup is made in format 1.
func ForOldReader(ctx context.Context) context.Context {
	return context.WithValue(ctx, oldReaderKey{}, true)
}

// IsForOldReader reports whether ctx is from [ForOldReader].
func IsForOldReader(ctx context.Context) bool { return ctx.Value(oldReaderKey{}) != nil }
