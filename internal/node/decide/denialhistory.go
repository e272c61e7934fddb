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
	e.options.History.Add(&key, kindOf(p.applied, d), now)
}

func kindOf(a *policy.Applied, d *policy.Decision) denials.Kind {
	kind := denials.Kind{Source: d.Source, Cause: d.Cause, Shadow: d.Shadow}
	if d.Source == limiter.SourceDeniedCache {
		kind.Source = limiter.SourceOwner // the two take turns while a key is denied
	}
	switch i := denyingLimit(d); {
	case a.Blocked:
		kind.Reason = denials.Blocked
	case i < 0:
		kind.Reason = denials.Unavailable
	case d.Limits[i].Paused():
		kind.Reason = denials.Paused
	case d.Limits[i].Cooling:
		kind.Reason = denials.Cooldown
		kind.Limit = d.Limits[i].Name
	default:
		kind.Reason = denials.Limit
		kind.Limit = d.Limits[i].Name
	}
	return kind
}
