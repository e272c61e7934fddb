package observe

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestEveryOptionReachesTheMetrics(t *testing.T) {
	testkit.CopiesEveryField(t, (*Options).internal, nil)
}
