//go:build (amd64 || arm64) && gc && !purego

package limiter

// prefetch starts loading size bytes at address into the CPU cache. It is safe for any address.
func prefetch(address, size uintptr)
