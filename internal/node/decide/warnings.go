package decide

import (
	"errors"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/logsample"
	"github.com/murmurate/murmurate/limiter"
)

// outages logs the checks that their owner did not decide, sampled by owner, and
// what nobody could settle.
type outages struct {
	log   *slog.Logger
	lines logsample.Sampler[outage]
}

type outage struct{ owner, message string }

// report logs err, with which owner did not decide a call, or counts it for
// the next line.
func (o *outages) report(owner string, err error) {
	message := "owner out of reach: the policies' failure mode decides"
	switch {
	case errors.Is(err, limiter.ErrFull):
		message = "owner is full: new keys are refused, raise limiter.max_keys"
	case errors.Is(err, cluster.ErrNotKept):
		message = "owner cannot update a counter safely; the policy's on_unreachable setting applies"
	}
	if skipped, due := o.lines.Due(outage{owner, message}, time.Now()); due {
		o.log.Warn(message, "owner", owner, "error", err, "more_since_last_line", skipped)
	}
}

// slowOwner logs that an owner keeps answering after the deadline, or counts it for the
// next line.
func (o *outages) slowOwner(owner string) {
	const message = "forwarded checks take longer than cluster.deadline allows; give the owner more CPU, or fix the network"
	if skipped, due := o.lines.Due(outage{owner, message}, time.Now()); due {
		o.log.Warn(message, "owner", owner, "more_since_last_line", skipped)
	}
}

// crowded logs that an owner has no counter left for a new key, which it counts
// together with others, or counts it for the next line. owner is asked for only if
// there is a line.
func (o *outages) crowded(owner func() string) {
	const message = "owner is full: new keys are counted together, and may be denied too early; raise limiter.max_keys"
	if skipped, due := o.lines.Due(outage{message: message}, time.Now()); due {
		o.log.Warn(message, "owner", owner(), "more_since_last_line", skipped)
	}
}

// unsettled logs a settlement that nobody hears of otherwise, or counts it for
// the next line.
func (o *outages) unsettled(err error) {
	const message = "not settled: what was estimated stays charged"
	if skipped, due := o.lines.Due(outage{message: message}, time.Now()); due {
		o.log.Warn(message, "error", err, "more_since_last_line", skipped)
	}
}

// debtCapped logs a settlement that was charged only in part, or counts it for the next line.
func (o *outages) debtCapped(policyName, limitName string, key limiter.Subject, cost int64, maxDebt time.Duration) {
	const message = "settlement reached the bucket's debt cap (limiter.max_debt); the rest of its cost is not charged"
	if skipped, due := o.lines.Due(outage{message: message}, time.Now()); due {
		o.log.Warn(message, "policy", policyName, "limit", limitName, "key", key.String(), "cost", cost,
			"max_debt", maxDebt, "more_since_last_line", skipped)
	}
}
