package node

import (
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// tableOptions configures tables.
type tableOptions struct {
	// MaxKeys bounds each table. 0: as many as fit the memory limit.
	MaxKeys int
	// DataDir says whether the node has a data directory.
	DataDir bool
	// Stored is the number of durable counters that will be restored.
	Stored int
	// MaxDebt is limiter.TableOptions.MaxDebt.
	MaxDebt time.Duration
	// Clustered makes the partitions of Owned start closed.
	Clustered bool
	// Replicated adds the Replicas table, and has Owned track its changes.
	Replicated bool
	// Logger is told how the size relates to the memory limit. Required.
	Logger *slog.Logger
}

// tables are the counter tables of one node.
type tables struct {
	// Owned has the counters of the keys that this node owns.
	Owned *limiter.Table
	// Shares has what was spent of other keys while their owners were unreachable.
	Shares *limiter.Table
	// Replicas has the replicas of other nodes' counters. Nil without replication.
	Replicas *limiter.Table
	// MaxKeys is the bound of each table.
	MaxKeys int
}

// Keys is the number of counters in Owned and Shares.
func (t *tables) Keys() int { return t.Owned.Len() + t.Shares.Len() }

// newTables creates the node's counter tables, sized for the memory limit.
func newTables(o tableOptions) *tables {
	t := new(tables)
	memory := o.memory()
	maxKeys := o.maxKeys(memory)
	t.MaxKeys = maxKeys
	t.Owned = limiter.NewNodeTable(limiter.TableOptions{
		MaxKeys: maxKeys, MaxDebt: o.MaxDebt,
		Partitions: ring.Partitions, Closed: o.Clustered, Track: o.Replicated,
	})
	t.Shares = limiter.NewNodeTable(limiter.TableOptions{MaxKeys: maxKeys, MaxDebt: o.MaxDebt})
	if o.Replicated {
		t.Replicas = limiter.NewNodeTable(limiter.TableOptions{MaxKeys: maxKeys, Partitions: ring.Partitions, Closed: true})
	}
	return t
}

// memory returns the memory for which the tables are sized.
func (o *tableOptions) memory() resources.Memory {
	memory := resources.NodeMemory()
	if o.MaxKeys > memory.DefaultMaxKeys(o.DataDir) {
		// The user has chosen to give an embedded node more than its default part of the container.
		return resources.MemoryLimit()
	}
	return memory
}

// maxKeys returns the size of each table, and logs how it relates to the memory limit.
func (o *tableOptions) maxKeys(memory resources.Memory) int {
	keys := o.MaxKeys
	derived := memory.DefaultMaxKeys(o.DataDir)
	if keys == 0 || keys == derived { // config.Load has already filled in the default
		keys = derived
		if o.Stored > keys {
			keys += o.Stored // a default must never keep a data directory from opening
		}
	}
	log := o.Logger.With("max_keys", keys, "memory_limit_bytes", int64(memory))
	switch {
	case int64(keys) > memory.Keys(o.DataDir):
		log.Warn("a full counter table may exceed the memory limit: raise the limit or lower limiter.max_keys", "keys_that_fit", memory.Keys(o.DataDir))
	case keys == derived && derived < limiter.DefaultMaxKeys:
		log.Info("limiter.max_keys is derived from the memory limit")
	}
	return keys
}
