package replication

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestMain(m *testing.M) {
	testkit.TuneForClusters()
	testkit.Main(m)
}
