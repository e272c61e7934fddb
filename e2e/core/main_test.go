package core

import (
	"os"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

func TestMain(m *testing.M) {
	if seed := os.Getenv(holderJoins); seed != "" { // see TestKilledHolder
		os.Exit(holdSlot(seed))
	}
	harness.Main(m)
}
