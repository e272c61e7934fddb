package overrides

import "time"

// Head returns the number of the newest change, or 0 if there is none. Overrides loaded from
// the store count as changes, so peers receive them too.
func (m *Overrides) Head() uint64 { return m.head.Load() }

// Since appends to b the records that changed after the given change number, oldest first. It
// appends at most limit bytes, except that the first record is always included. A peer that
// merges the output has every change up to upTo.
func (m *Overrides) Since(b []byte, after uint64, limit int) (out []byte, upTo uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.replica.Since(m.clock.now(), b, after, limit)
}

// Merge applies the output of another node's Since. On an error nothing has changed.
func (m *Overrides) Merge(records []byte) (err error) {
	m.step(func(now time.Duration) { err = m.replica.Merge(now, records) })
	return err
}

// Enter says that the node now belongs to a cluster, which any number but 0 identifies. continues is set if
// that cluster carries on with this node's counts, so that its confined records still hold. Otherwise those
// of the cluster replace them.
//
// Enter reports whether it has withdrawn a record. The caller must then call Flush before it stores
// that the node is in the cluster, or a restart would take the record for one of that cluster.
func (m *Overrides) Enter(cluster uint64, continues bool) (withdrawn bool) {
	m.step(func(now time.Duration) { withdrawn = m.replica.Enter(now, cluster, continues) })
	return withdrawn
}
