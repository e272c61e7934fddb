package policy

import "fmt"

// MaxCachedDenials is the most denials that one [CachedDenials] can report.
const MaxCachedDenials = 1000

// CachedDenials reports how often a client has answered a request with a denial that it had cached;
// see [Decision.CacheFor]. Package client does that by itself.
type CachedDenials struct {
	// Count is from 1 to MaxCachedDenials.
	Count int64
	// DeniedBy is [Decision.DeniedBy] of the cached denial. By the time of the report, the limits may have room again.
	DeniedBy []string
}

// Validate returns an [InputError] if c is out of range.
func (c *CachedDenials) Validate() error {
	if c.Count < 1 || c.Count > MaxCachedDenials {
		return &InputError{Field: "cached_denials.count", Detail: fmt.Sprintf("must be from 1 to %d, got %d", MaxCachedDenials, c.Count)}
	}
	return nil
}
