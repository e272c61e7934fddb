//go:build !(amd64 || arm64) || !gc || purego

package limiter

// prefetch does nothing in builds without the assembly version.
func prefetch(_, _ uintptr) {}
