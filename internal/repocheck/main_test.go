package repocheck

import (
	"log"
	"os"
	"testing"
)

// The rules name files by their paths from the repository's root.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}
