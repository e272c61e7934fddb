package routelimit

import (
	"cmp"
	"sync"
)

// These bound a Cache to about 12 MB, whatever its callers send.
const (
	maxCached          = 4096
	maxCachedRateBytes = 64
)

// Cache builds limits and remembers them, because building one takes longer than checking it.
// It is safe for concurrent use, and the zero value is empty.
type Cache struct {
	mu     sync.RWMutex
	limits map[cacheKey]*Limit
}

type cacheKey struct {
	rate, name string
	burst      int64
}

// Get checks a user's rate and name, and returns their limit, which the caller must not modify.
// The error is a [*policy.InputError] for the field "rate" or "name".
func (c *Cache) Get(rate, name string) (*Limit, error) {
	if err := CheckName(name); err != nil {
		_, rateErr := ParseRate(rate)
		return nil, cmp.Or(rateErr, err)
	}
	return c.get(cacheKey{rate: rate, name: name})
}

// WithRate is like Get, but takes the name and the burst from another limit.
func (c *Cache) WithRate(l *Limit, rate string) (*Limit, error) {
	return c.get(cacheKey{rate: rate, name: l.givenName, burst: l.Burst})
}

func (c *Cache) get(key cacheKey) (*Limit, error) {
	c.mu.RLock()
	cached := c.limits[key]
	c.mu.RUnlock()
	if cached != nil {
		return cached, nil
	}

	rate, err := ParseRate(key.rate)
	if err != nil {
		return nil, err
	}
	rate.Burst = key.burst
	limit := rate.Limit(key.name)
	if len(key.rate) <= maxCachedRateBytes {
		c.put(key, &limit)
	}
	return &limit, nil
}

// put adds a limit. A full cache starts again from empty, and the limits in use soon return.
func (c *Cache) put(key cacheKey, limit *Limit) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.limits == nil || len(c.limits) >= maxCached {
		c.limits = make(map[cacheKey]*Limit)
	}
	c.limits[key] = limit
}
