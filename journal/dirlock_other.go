//go:build !unix || aix || solaris

package journal

import "os"

// lockDir does nothing on systems without flock; bbolt still locks the data file.
func lockDir(*os.File) error { return nil }

func unlock(*os.File) {}
