package wire

import (
	"errors"
	"testing"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestDoubtReachesTheClient(t *testing.T) {
	t.Parallel()
	refusal := errors.New("no owner")
	for sent, inDoubt := range map[error]bool{refusal: false, limiter.MaybeApplied(refusal): true} {
		var got Reply
		if err := got.Decode((&Reply{Err: sent}).Append(nil)); err != nil {
			t.Fatal(err)
		}
		if got.Err.Error() != sent.Error() || errors.Is(got.Err, policy.ErrMaybeApplied) != inDoubt {
			t.Errorf("%q arrived as %#v", sent, got.Err)
		}
	}
}

func TestCauseReachesTheClient(t *testing.T) {
	t.Parallel()
	sent := Reply{Grant: policy.Grant{Decision: policy.Decision{Cause: limiter.CauseOwnerSlow}}}
	var got Reply
	if err := got.Decode(sent.Append(nil)); err != nil || got.Decision.Cause != limiter.CauseOwnerSlow {
		t.Errorf("got %v, %v", got.Decision.Cause, err)
	}
}
