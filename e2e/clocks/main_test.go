package clocks

import (
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
