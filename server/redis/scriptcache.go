package redis

import (
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
	"github.com/murmurate/murmurate/server/redis/lua"
)

// This file holds a node's compiled scripts, and shares them with the other members.
//
// Behind a load balancer, SCRIPT LOAD and EVALSHA reach different nodes. So a loaded script is sent
// to all members, a node that starts copies the scripts of the others, and a node that still lacks
// one asks for it. Scripts are not saved: they are lost when all nodes stop, as in Redis.

const (
	// A script starts in a queue of trialBytes. If it is in use when it reaches the front, it goes
	// to a queue of keptBytes. So scripts that run once displace only each other.
	trialBytes, keptBytes = 4 << 20, 12 << 20
	// inUse is the number of lookups from which a script is in use. One EVAL makes fewer.
	inUse = 8
	// entryBytes is the memory of an entry and its places in the maps.
	entryBytes = 160
	// shortSource is the length up to which a script does not wait for long ones to be compiled.
	shortSource = 4 << 10
)

// scriptCache is the scripts of one node. It is safe for concurrent use.
type scriptCache struct {
	calls    atomic.Pointer[peercall.Exchange] // nil until Serve
	searches searchBudget

	// Compiling takes hundreds of times the memory of the source, so one short and one long script
	// are compiled at a time. Callers that wait hold only their sources.
	compilingShort, compilingLong sync.Mutex

	mu              sync.RWMutex
	bySHA, bySource map[string]*entry
	trial, kept     queue
}

type entry struct {
	script *lua.Script
	uses   atomic.Int32 // lookups since it joined the back of a queue, up to about inUse
	shared atomic.Bool  // it has been sent to all members
}

// use counts n lookups and returns the script. e may be nil.
func (e *entry) use(n int32) *lua.Script {
	if e == nil {
		return nil
	}
	if e.uses.Load() < inUse {
		e.uses.Add(n)
	}
	return e.script
}

// newScriptCache returns an empty Cache. It is local until [scriptCache.Serve] is called.
func newScriptCache() *scriptCache {
	return &scriptCache{bySHA: make(map[string]*entry), bySource: make(map[string]*entry)}
}

// Get returns the script with a SHA-1 in lower-case hex, or nil if this node lacks it.
// For EVALSHA, use [scriptCache.Find].
func (c *scriptCache) Get(sha string) *lua.Script { return c.lookUp(c.bySHA, sha).use(1) }

// Add returns the script with this source, and compiles it unless it is cached. It does not
// retain source.
func (c *scriptCache) Add(source string) (*lua.Script, protocol.Failure) {
	e, f := c.add(source)
	return e.use(1), f
}

func (c *scriptCache) lookUp(index map[string]*entry, key string) *entry {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return index[key]
}

func (c *scriptCache) add(source string) (*entry, protocol.Failure) {
	if e := c.lookUp(c.bySource, source); e != nil {
		return e, ""
	}
	compiling := &c.compilingShort
	if len(source) > shortSource {
		compiling = &c.compilingLong
	}
	compiling.Lock()
	defer compiling.Unlock()
	if e := c.lookUp(c.bySource, source); e != nil { // compiled during the wait
		return e, ""
	}
	s, f := lua.Compile(source)
	if f != "" {
		return nil, f
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e := &entry{script: s}
	c.bySHA[s.SHA()] = e
	c.bySource[s.Source()] = e
	c.trial.push(e)
	c.trimLocked(&c.trial, trialBytes, inUse)
	c.trimLocked(&c.kept, keptBytes, 1)
	return e, ""
}

// trimLocked takes scripts from the front of q until it fits in limit bytes or has only one. Those with
// minUses go to the back of c.kept, and the others are dropped.
func (c *scriptCache) trimLocked(q *queue, limit int, minUses int32) {
	for q.bytes > limit && len(q.entries) > 1 {
		if e := q.pop(); e.uses.Swap(0) >= minUses {
			c.kept.push(e)
		} else {
			delete(c.bySHA, e.script.SHA())
			delete(c.bySource, e.script.Source())
		}
	}
}

// worthCopying returns the scripts that were loaded or are in use.
func (c *scriptCache) worthCopying() (scripts []*lua.Script) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, e := range c.kept.entries {
		scripts = append(scripts, e.script)
	}
	for _, e := range c.trial.entries {
		if e.uses.Load() >= inUse {
			scripts = append(scripts, e.script)
		}
	}
	return scripts
}

func (c *scriptCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.bySHA)
	clear(c.bySource)
	c.trial = queue{}
	c.kept = queue{}
}

type queue struct {
	entries []*entry
	bytes   int
}

func (q *queue) push(e *entry) {
	q.entries = append(q.entries, e)
	q.bytes += e.script.Size() + entryBytes
}

func (q *queue) pop() *entry {
	e := q.entries[0]
	q.entries[0] = nil
	q.entries = q.entries[1:]
	q.bytes -= e.script.Size() + entryBytes
	return e
}
