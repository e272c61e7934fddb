package jwtclaims

import (
	"crypto/sha256"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/base/boundedmap"
)

// generationSize is half the number of tokens that the cache holds at most.
const generationSize = 50_000

// entry describes a token with a good signature. It does not hold the token.
type entry struct {
	by                 *tokenVerifier // that of the token's issuer
	keys               *keySet        // its remote keys at the time of the check
	expires, notBefore float64        // Unix seconds
	claims             atomic.Pointer[claim]
}

// cache holds entries by the hash of their tokens. When it is full, it forgets those that were
// not used lately.
type cache struct {
	mu      sync.RWMutex
	entries boundedmap.Map[[sha256.Size]byte, *entry]
}

func (c *cache) get(sum [sha256.Size]byte) *entry {
	c.mu.RLock()
	e, isOld := c.entries.GetWithAge(sum)
	c.mu.RUnlock()
	if isOld {
		c.put(sum, e) // a token in use must not be dropped with its generation
	}
	return e
}

func (c *cache) put(sum [sha256.Size]byte, e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries.Put(sum, e, generationSize)
}
