package scenario

// exitState says what the others know about a diskless owner whose process was killed. They drop
// it from the ring once they have proof of its exit.
type exitState int

const (
	// notExited includes owners that stay down, because they have a disk or fell silent.
	notExited exitState = iota
	// exitUncertain means that another fault or change may have hidden the proof.
	exitUncertain
	// exitEvident means that the cluster was healthy, so the others must drop the owner.
	exitEvident
	// exitComplete means that no node lists the owner any more.
	exitComplete
)

// noteExit records that the diskless owner m is killed. Call it before noteChange.
func (h *health) noteExit(m *member) {
	h.stable = false
	m.exit = exitUncertain
	if h.healthy {
		m.exit = exitEvident
	}
}

// completeExits marks the exited owners that every node has dropped, and reports whether all are.
func (h *health) completeExits() bool {
	all := true
	for _, m := range h.run.members {
		if m.exit == notExited {
			continue
		}
		if h.anyMember(m.listedBy) {
			all = false
		} else {
			m.exit = exitComplete
		}
	}
	return all
}

// listedBy reports whether other is alive and has m on its ring.
func (m *member) listedBy(other *member) bool {
	if other.state == killed || other.state == stopped {
		return false
	}
	return m.statusAt(other).Placed
}
