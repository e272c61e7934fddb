package murmurate

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestEveryOptionReachesTheNode(t *testing.T) {
	testkit.CopiesEveryField(t, (*Options).internal, struct {
		Network
		Observer
	}{})
}
