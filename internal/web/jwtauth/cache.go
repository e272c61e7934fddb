package jwtauth

import (
	"crypto/sha256"
	"sync"
	"sync/atomic"
)

// generationSize is half the number of tokens that the cache holds at most.
const generationSize = 50_000

// entry describes a token with a good signature. It does not hold the token.
type entry struct {
	by                 *Verifier // that of the token's issuer
	keys               *keySet   // its remote keys at the time of the check
	expires, notBefore float64   // Unix seconds
	claims             atomic.Pointer[claim]
}

// cache holds entries by the hash of their tokens, in two generations. When the
// young one is full, the old one is dropped. A hit moves an entry to the young one.
type cache struct {
	mu         sync.RWMutex
	young, old map[[sha256.Size]byte]*entry
}

func (c *cache) get(sum [sha256.Size]byte) *entry {
	c.mu.RLock()
	e, young := c.young[sum]
	if !young {
		e = c.old[sum]
	}
	c.mu.RUnlock()
	if e != nil && !young {
		c.put(sum, e)
	}
	return e
}

func (c *cache) put(sum [sha256.Size]byte, e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.young == nil || len(c.young) >= generationSize {
		c.old = c.young
		c.young = make(map[[sha256.Size]byte]*entry)
	}
	c.young[sum] = e
}
