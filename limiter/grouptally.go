package limiter

// GroupTally counts the records of a bounded store by group. The zero value is empty. It is not safe for
// concurrent use.
type GroupTally[G comparable] struct {
	total int
	held  map[G]int
}

// Total returns the number of records in all groups.
func (t *GroupTally[G]) Total() int { return t.total }

// Add adds n records to a group. n may be negative.
func (t *GroupTally[G]) Add(group G, n int) {
	if t.held == nil {
		t.held = make(map[G]int)
	}
	t.total += n
	t.held[group] += n
	if t.held[group] == 0 {
		delete(t.held, group)
	}
}

// Admits reports whether a group may add a record. Any group may until the total reaches limit.
// Beyond that there is a reserve of a quarter, for the groups that hold less than is left of it.
// So a second flood takes only half of the reserve, and a third only half of the rest.
func (t *GroupTally[G]) Admits(group G, limit int) bool {
	if t.total < limit {
		return true
	}
	free := limit + limit/4 - t.total
	return t.held[group] < free
}
