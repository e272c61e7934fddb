package ownership

// A count is stored on two members, and any member may be asked for it. So after a crash, an empty disk
// does not show that its cluster has no durable counts.

// KnowsDurable reports whether this node has durable limits or counts, or has heard that a member has.
func (m *Machine) KnowsDurable() bool { return m.keepsDurable || m.heardDurable }

// SharesPartitions reports whether the member self, if it restarts from s, could decide durable calls together
// with some of the other members, while the rest stay away.
func (s *State) SharesPartitions(self ID) bool {
	c := s.Config
	if c == nil || s.Departed {
		return false // a node that has left waits for all members that stayed
	}
	if c.count((*Member).downSinceFounding) > 0 {
		return false // it was still waiting for them
	}
	return c.count(func(m *Member) bool { return m.ID != self && m.remainsWithDisk() }) > 0
}
