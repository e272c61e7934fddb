package response

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

func TestCustomDenialIsCompiledOnce(t *testing.T) {
	t.Parallel()
	p := policy.Default()
	p.Deny.Body = "slow down"
	set := testkit.Value(policy.NewSet(p))
	f := &Responder{Policies: func() *policy.Set { return set }}
	if first := f.customDenial(p.Name); first == nil || first != f.customDenial(p.Name) {
		t.Error("the denial is not compiled exactly once")
	}
}
