//go:build !linux

package filesync

import "os"

func syncData(f *os.File) error { return f.Sync() }
