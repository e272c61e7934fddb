package wire

import (
	"errors"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// MayAskElsewhere reports whether an encoded reply refuses its call only because the node could not use
// the key's owner, and the call would not count twice if another node decided it.
func MayAskElsewhere(encodedCall, encodedReply []byte) bool {
	if !hasError(encodedReply) {
		return false
	}
	var call Call
	var reply Reply
	if call.Decode(encodedCall) != nil || reply.Decode(encodedReply) != nil {
		return false
	}
	if errors.Is(reply.Err, policy.ErrInput) || errors.Is(reply.Err, policy.ErrOverloaded) {
		return false
	}
	if call.Op == Settle || call.Op == SettleUsage {
		return true
	}

	d := &reply.Decision
	lacksOwner := d.Cause == limiter.CauseOwnerUnreachable || d.Cause == limiter.CauseNotStored
	isRefusal := !d.Allowed && d.Source == limiter.SourceFailClosed && lacksOwner
	isUncharged := !reply.MaybeCharged && strings.HasSuffix(reply.Err.Error(), limiter.NotApplied)
	return isRefusal && (isUncharged || call.Idempotent())
}

// hasError reports whether an encoded reply has an error, and nothing missing. It reads only the length of
// Reply.Missing and the first flag, because a client asks that of every reply.
func hasError(encoded []byte) bool { return len(encoded) >= 2 && encoded[0] == 0 && encoded[1]&1 != 0 }
