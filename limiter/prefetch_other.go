//go:build !(amd64 || arm64) || !gc || purego

package limiter

func prefetch(_, _ uintptr) {}
