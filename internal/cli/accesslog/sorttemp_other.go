//go:build !windows

package accesslog

import "os"

// tempVariable is the environment variable that names the temporary directory.
const tempVariable = "TMPDIR"

// createTemp returns a private file that has no name, so it ends with the process.
func createTemp() (*os.File, error) {
	file, err := os.CreateTemp("", "murmurate-sort-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		_ = file.Close() // it is empty
		return nil, err
	}
	return file, nil
}
