package decide

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/limiter"
)

// warnings logs problems with owners and settlements. Each message is throttled, and says how
// many like it were skipped.
type warnings struct {
	log   *slog.Logger
	lines logsample.Sampler[warning]
}

type warning struct{ owner, message string }

// ownerFailed logs that owner did not decide a call, because of err. label is the call's policy or listener.
func (w *warnings) ownerFailed(owner, label string, cause limiter.Cause, err error) {
	var message string
	switch cause {
	case limiter.CauseOverloaded:
		message = "overloaded: checks run out of time because this process is short of CPU; give it more, or add nodes"
	case limiter.CauseOwnerSlow:
		message = "owner is slow: checks run out of time although it is running; give it more CPU, or fix the network"
	case limiter.CauseOwnerUnreachable:
		message = "owner out of reach: the policies' failure mode decides"
	case limiter.CauseNotStored:
		message = "owner cannot update a counter safely; the policy's on_unreachable setting applies"
	case limiter.CauseOwnerFull:
		message = "owner is full: new keys are refused, raise limiter.max_keys"
	default:
		return // this node has closed, which is no fault of the owner
	}
	if skipped, due := w.lines.Due(warning{owner: owner, message: message}, time.Now()); due {
		w.log.Warn(message, "cause", cause.String(), "owner", owner, "error", err, "policy", label, "more_since_last_line", skipped)
	}
}

// overloaded logs that a request has given up in the queue. label is its first policy, or its listener.
func (w *warnings) overloaded(label string) {
	const message = "overloaded: checks that have waited too long are refused; give the nodes more CPU, or add nodes"
	if skipped, due := w.lines.Due(warning{message: message}, time.Now()); due {
		w.log.Warn(message, "cause", limiter.CauseOverloaded.String(), "policy", label, "more_since_last_line", skipped)
	}
}

// slowOwner logs that an owner keeps answering after the deadline.
func (w *warnings) slowOwner(owner string) {
	const message = "forwarded checks take longer than cluster.deadline allows; give the owner more CPU, or fix the network"
	if skipped, due := w.lines.Due(warning{owner: owner, message: message}, time.Now()); due {
		w.log.Warn(message, "owner", owner, "more_since_last_line", skipped)
	}
}

// unsettled logs the failure of a settlement whose caller does not wait for the result.
func (w *warnings) unsettled(err error) {
	message := "not settled: what was estimated stays charged"
	if errors.Is(err, limiter.ErrMaybeApplied) {
		message = "possibly not settled: what was estimated may stay charged"
	}
	if skipped, due := w.lines.Due(warning{message: message}, time.Now()); due {
		w.log.Warn(message, "error", err, "more_since_last_line", skipped)
	}
}

// debtCapped logs a settlement that was charged only in part.
func (w *warnings) debtCapped(policyName, limitName string, key limiter.Subject, cost int64, maxDebt time.Duration) {
	const message = "settlement reached the bucket's debt cap (limiter.max_debt); the rest of its cost is not charged"
	if skipped, due := w.lines.Due(warning{message: message}, time.Now()); due {
		w.log.Warn(message, "policy", policyName, "limit", limitName, "key", key.String(), "cost", cost,
			"max_debt", maxDebt, "more_since_last_line", skipped)
	}
}

// banUnknown logs that the owner of a covering policy did not say whether a key is banned.
func (w *warnings) banUnknown(ctx context.Context, policyName string, err error) {
	const message = "cannot read a cooldown, so the requests that it covers pass"
	if cancelled(ctx) {
		return
	}
	if skipped, due := w.lines.Due(warning{message: message}, time.Now()); due {
		w.log.Warn(message, "policy", policyName, "error", err, "more_since_last_line", skipped)
	}
}
