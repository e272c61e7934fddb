package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/policy"
)

// meant returns t without the spaces around a pasted address or fingerprint. A limiter that resets one of
// its own keys gives it as its checks do, so that key stays as it is.
func meant(ctx context.Context, t policy.Target) *policy.Target {
	if policy.Declared(ctx, t.Policy) == nil {
		t.Key = plaintext.PastedKey(t.Key)
	}
	return &t
}
