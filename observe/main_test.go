package observe

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
