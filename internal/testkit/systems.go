package testkit

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"testing"
)

// OnWindows reports whether the tests run on Windows, or under Wine.
const OnWindows = runtime.GOOS == "windows"

// SkipOnWindows skips a test that needs something that Windows lacks, such as "signals".
func SkipOnWindows(t testing.TB, needs string) {
	t.Helper()
	if OnWindows {
		t.Skip("needs " + needs + ", which Windows lacks")
	}
}

// Symlink makes a symbolic link. On Windows, where that takes a privilege, it skips the test if it cannot.
func Symlink(t testing.TB, target, path string) {
	t.Helper()
	err := os.Symlink(target, path)
	if err == nil {
		_, err = os.Readlink(path) // Wine reports success and makes nothing
	}
	if err != nil && OnWindows {
		t.Skip("cannot make a symbolic link:", err)
	}
	Must(t, err)
}

// Cause returns the system's own words for the failure of a call such as os.ReadFile, whose results
// it takes. On Unix, they are for example "no such file or directory".
func Cause[T any](_ T, err error) string {
	failure, ok := errors.AsType[*fs.PathError](err)
	if !ok {
		panic(errors.Join(errors.New("want an error about a path"), err))
	}
	return failure.Err.Error()
}
