package limiter

// CounterID identifies a counter outside its table, for example in the ledger.
type CounterID struct {
	Subject   Subject
	Tag       uint64 // see Limit.Tag
	Algorithm Algorithm
}

// Window is the state of a windowed counter; see [Algorithm.Windowed].
type Window struct {
	// Used is the number of units charged in the window.
	Used int64
	// End is when the window ends, in Unix ns of Instant.Wall.
	End int64
}

// ID returns the ID of the counter that c charges for subject.
func (c *Charge) ID(subject Subject) CounterID {
	return CounterID{Subject: subject, Tag: c.Tag, Algorithm: c.Limit.Algorithm}
}

// Window returns the state of a windowed counter, or the zero Window if there is none. It
// reflects every call that has returned.
func (t *Table) Window(id CounterID) Window {
	s := t.shardOf(id.Subject)
	s.mu.Lock()
	defer s.mu.Unlock()

	at := s.cells.find(cellKeyOf(id.Subject, id.Tag), id.Algorithm)
	if at < 0 || !id.Algorithm.Windowed() {
		return Window{}
	}
	e := s.cells.at(at)
	return windowStateOf(e.state).public()
}

// findOrAddWindow returns the cell of a policy's windowed counter. It adds an unused one if there
// is none, or returns ErrFull.
func (s *shard) findOrAddWindow(now Instant, id CounterID) (*cell, error) {
	key := cellKeyOf(id.Subject, id.Tag)
	at := s.cells.find(key, id.Algorithm)
	if at >= 0 {
		return s.cells.at(at), nil
	}

	if !s.cells.hasRoom(1) {
		s.rebuild(now, 1)
	}
	if !s.budget.reserveStored() {
		return nil, ErrFull
	}
	at = s.insert(key, id.Algorithm, OriginPolicy, label{})
	return s.cells.at(at), nil
}
