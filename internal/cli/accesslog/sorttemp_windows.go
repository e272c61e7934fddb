package accesslog

import (
	"crypto/rand"
	"os"
	"path/filepath"
)

// tempVariable is the environment variable that names the temporary directory.
const tempVariable = "TMP"

// deleteOnClose is FILE_FLAG_DELETE_ON_CLOSE.
const deleteOnClose = 0x04000000

// createTemp returns a file that Windows deletes when it is closed or the process ends.
func createTemp() (*os.File, error) {
	name := filepath.Join(os.TempDir(), "murmurate-sort-"+rand.Text())
	return os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL|deleteOnClose, 0o600)
}
