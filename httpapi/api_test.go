package httpapi

import (
	"net/http"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestConversionsCopyEveryField(t *testing.T) {
	t.Parallel()
	fill := &struct {
		Node
		*fakeOverrides
		http.Handler
		TokenVerifier
	}{}
	testkit.CopiesEveryField(t, (*Options).internal, fill)
	testkit.CopiesEveryField(t, (*ClusterStatus).internal, nil)
	testkit.CopiesEveryField(t, (*Readiness).internal, nil)
}
