package cluster

import (
	"time"

	"github.com/murmurate/murmurate/internal/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
)

// QuotaPartitions lists the partitions that only this node decides, and for which it has every
// count. The error says why other partitions that it may own are left out.
func (o *Owner) QuotaPartitions() (partitions []int, trouble error) { return o.impl.QuotaPartitions() }

// Quotas lists the quota counters and durable counters that are in use in one of the
// QuotaPartitions. Counters that are not on disk have [limiter.CounterID.Untagged] IDs.
func (o *Owner) Quotas(partition int) ([]limiter.WindowCount, error) { return o.impl.Quotas(partition) }

// RaiseQuotas applies [limiter.Table.Raise] to counts of the QuotaPartitions, and waits until
// the standbys have the result. With store it also waits for the data directories. raised
// says which counts changed a counter, also after an error. The call can be repeated.
func (o *Owner) RaiseQuotas(counts []limiter.WindowCount, store bool, deadline time.Time) (raised []bool, err error) {
	return o.impl.RaiseQuotas(counts, store, deadline)
}

// SetAll is Set for several overrides, of which it reads Subject, Value and Expires. It sets
// all of them or none. Each gets a later version than the one before.
func (m *Overrides) SetAll(list []Override) error {
	converted := make([]overrides.Override, len(list))
	for i, o := range list {
		converted[i] = overrides.Override(o)
	}
	return m.impl().SetAll(converted)
}

// Flush returns once every change that this node has received is in the store, if it has one.
func (m *Overrides) Flush() error { return m.impl().Flush() }

// Sessions returns the session of each other live owner by its name. Unlike Peers, it
// includes the owners that are joining or leaving.
func (v *View) Sessions() map[string]Peer {
	sessions := make(map[string]Peer)
	for name, peer := range v.impl().Sessions {
		sessions[name] = peer.(*peerAdapter).Peer
	}
	return sessions
}
