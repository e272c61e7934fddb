package murmurate

import (
	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// makeTables creates the node's counter tables, sized for the memory limit.
func (n *Node) makeTables() {
	o, memory := &n.options, resources.MemoryLimit()
	maxKeys, replicated := n.maxKeys(memory), !o.Alone && !o.NoStandby
	shareSketches := memory.SketchBytes() / 4 // shares are used only during outages
	n.owned = limiter.NewTable(limiter.TableOptions{
		MaxKeys: maxKeys, MaxDebt: o.MaxDebt, MaxSketchBytes: memory.SketchBytes() - shareSketches,
		Partitions: ring.Partitions, Closed: !o.Alone, Track: replicated,
	})
	n.shares = limiter.NewTable(limiter.TableOptions{MaxKeys: maxKeys, MaxDebt: o.MaxDebt, MaxSketchBytes: shareSketches})
	if replicated {
		n.copies = limiter.NewTable(limiter.TableOptions{MaxKeys: maxKeys, Partitions: ring.Partitions, Closed: true})
	}
}

// maxKeys returns the size of each table, and logs how it relates to the memory limit.
func (n *Node) maxKeys(memory resources.Memory) int {
	keys, derived := n.options.MaxKeys, memory.DefaultMaxKeys()
	if keys == 0 || keys == derived { // config.Load has already filled in the default
		keys = derived
		if stored := n.data.counters; stored != nil && stored.Len() > keys {
			keys += stored.Len() // a default must never keep a data directory from opening
		}
	}
	log := n.options.Logger.With("max_keys", keys, "memory_limit_bytes", int64(memory))
	switch {
	case int64(keys) > memory.Keys():
		log.Warn("a full counter table may exceed the memory limit: raise the limit or lower limiter.max_keys", "keys_that_fit", memory.Keys())
	case keys == derived && derived < limiter.DefaultMaxKeys:
		log.Info("limiter.max_keys is derived from the memory limit")
	}
	return keys
}
