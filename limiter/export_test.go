package limiter

// Reserve makes room for n more slots in every shard.
func (t *Table) Reserve(n int) {
	for i := range t.shards {
		s := &t.shards[i].slots
		*s = s.rebuilt(n)
	}
}

// ForceRebuild marks every shard as filled, as many deletions would, so that the next insertion
// rebuilds it.
func (t *Table) ForceRebuild() {
	for i := range t.shards {
		s := &t.shards[i].slots
		s.filled = int32(len(s.control) * maxFilledPerGroup)
	}
}

// ForgetPaces makes the buckets like those that an earlier release has stored.
func (t *Table) ForgetPaces() {
	for i := range t.shards {
		for j := range t.shards[i].slots.entries {
			e := t.shards[i].slots.at(j)
			e.pace = 0
			e.flags &^= (lowered | raised)
		}
	}
}
