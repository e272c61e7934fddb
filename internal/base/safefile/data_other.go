//go:build !linux

package safefile

import "os"

func syncData(f *os.File) error { return f.Sync() }
