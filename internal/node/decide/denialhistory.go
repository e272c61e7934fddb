package decide

import (
	"time"

	"github.com/murmurate/murmurate/internal/node/denials"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// rememberDenial adds the denial d of one policy to the history.
func (e *Engine) rememberDenial(r *policy.Request, p *part, d *policy.Decision, now time.Time) {
	belongsToPolicy := r.Limit == nil || r.Isolated
	if e.options.History == nil || !belongsToPolicy {
		return
	}
	key := denials.Key{Policy: p.applied.Plan.Namespace(), Inline: r.Limit != nil, Fingerprint: p.fingerprint}
	e.options.History.Add(&key, causeOf(p.applied, d), now)
}

func causeOf(a *policy.Applied, d *policy.Decision) denials.Cause {
	cause := denials.Cause{Source: d.Source, Shadow: d.Shadow}
	if d.Source == limiter.SourceDeniedCache {
		cause.Source = limiter.SourceOwner // the two take turns while a key is denied
	}
	switch i := denyingLimit(d); {
	case a.Blocked:
		cause.Reason = denials.Blocked
	case i < 0:
		cause.Reason = denials.Unavailable
	case d.Limits[i].Paused():
		cause.Reason = denials.Paused
	case d.Limits[i].Cooling:
		cause.Reason = denials.Cooldown
		cause.Limit = d.Limits[i].Name
	default:
		cause.Reason = denials.Limit
		cause.Limit = d.Limits[i].Name
	}
	return cause
}
