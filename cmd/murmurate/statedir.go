package main

import (
	"os"
	"path/filepath"
)

// userStateDir returns the directory in which the user's nodes keep their state, or "" if the user has
// no home. goos is the operating system, as in runtime.GOOS.
func userStateDir(goos string, getenv func(string) string) string {
	// The XDG specification says to ignore a relative path.
	if dir := getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "murmurate")
	}

	variable := "HOME"
	below := ".local/state"
	switch goos {
	case "darwin":
		below = "Library/Application Support"
	case "windows":
		variable = "LOCALAPPDATA"
		below = ""
	}

	// Service accounts have homes such as /nonexistent, which must not be created.
	home := getenv(variable)
	if _, err := os.Stat(home); err != nil || !filepath.IsAbs(home) {
		return ""
	}
	return filepath.Join(home, below, "murmurate")
}
