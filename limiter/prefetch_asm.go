//go:build (amd64 || arm64) && gc && !purego

package limiter

// prefetch asks for the cache lines of size bytes, 64 at a time. No address makes it fault.
func prefetch(address, size uintptr)
