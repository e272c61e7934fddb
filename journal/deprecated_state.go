package journal

// LoadState returns what [Counters.SaveState] has stored under key, or nil.
func (c *Counters) LoadState(key string) ([]byte, error) {
	all, err := c.records.journal.Bucket(Placement).All()
	return all[key], err
}

// SaveState stores what a cluster member must remember about these counters, such as
// which partitions they are replicas of. It is on disk when SaveState returns nil.
func (c *Counters) SaveState(key string, state []byte) error {
	return c.records.journal.Bucket(Placement).Put(map[string][]byte{key: state})
}
