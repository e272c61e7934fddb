package resources

// Ceiling returns the most memory for which a node can be sized if it has the process to itself.
// limited reports whether the runtime or the container has a memory limit.
func Ceiling() (ceiling Memory, limited bool) { return thisHost().ceiling(MemoryLimit(), gcPercent()) }

func (h host) ceiling(runtimeLimit Memory, gcPercent int64) (ceiling Memory, limited bool) {
	killedAt := min(h.container, h.machine)
	if runtimeLimit != noLimit {
		return min(runtimeLimit, killedAt), true
	}

	// Nothing makes the runtime collect sooner near the limit, so the garbage must fit too.
	whole := host{container: noLimit, machine: killedAt}
	return whole.embeddedMemory(gcPercent), h.container != noLimit
}
