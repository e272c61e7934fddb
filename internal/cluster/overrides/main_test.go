package overrides

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }
