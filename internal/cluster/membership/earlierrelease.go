package membership

import "sync/atomic"

// earlierBoots is the set of live boots that run release 0.7. Its zero value is empty.
type earlierBoots struct {
	names map[string]struct{} // guarded by gossipTable.mu
	// any is set while there are names. Checks read it without the lock.
	any atomic.Bool
}

// put records a live boot with the given metadata.
func (e *earlierBoots) put(name string, m *meta) {
	if m.protocols[1] > protocolMin {
		return
	}
	if e.names == nil {
		e.names = make(map[string]struct{})
	}
	e.names[name] = struct{}{}
	e.any.Store(true)
}

// remove records that a boot is dead or has left.
func (e *earlierBoots) remove(name string) {
	delete(e.names, name)
	e.any.Store(len(e.names) > 0)
}
