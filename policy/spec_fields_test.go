package policy_test

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit/fieldtest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Configuration files, overrides and inline limits are all written as specs.
func TestEveryFieldOfALimitIsInItsSpec(t *testing.T) {
	t.Parallel()
	fieldtest.Encoding[limiter.Limit]{
		Files:   "policy/spec.go and policy/spec_format.go",
		Samples: fieldtest.Limits(),
		Carry: func(l limiter.Limit) (limiter.Limit, error) {
			spec := policy.SpecOf(&l)
			return spec.Limit()
		},
	}.Check(t)
}
