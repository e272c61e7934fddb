package routelimit

import "sync"

// These bound a Cache to about 12 MB, whatever its callers send.
const (
	maxCached          = 4096
	maxCachedRateBytes = 64
)

// Cache remembers the results of [New], which takes longer than the check of its limit.
// It is safe for concurrent use, and the zero value is empty.
type Cache struct {
	mu     sync.RWMutex
	limits map[cacheKey]*Limit
}

type cacheKey struct{ rate, name string }

// Get is like [New]. The caller must not modify the limit.
func (c *Cache) Get(rate, name string) (*Limit, error) {
	key := cacheKey{rate, name}
	c.mu.RLock()
	cached := c.limits[key]
	c.mu.RUnlock()
	if cached != nil {
		return cached, nil
	}

	limit, err := New(rate, name)
	if err != nil {
		return nil, err
	}
	if len(rate) <= maxCachedRateBytes {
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
