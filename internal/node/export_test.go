package node

import "time"

// LoseTime sets the node's time for windows back by d, as a suspension that nothing reports leaves it.
func (n *Node) LoseTime(d time.Duration) {
	now := n.clock.Now()
	n.clock.Step(now.Wall - now.Mono - int64(d))
}

// WindowError returns how far the node's time for windows is ahead of the test's.
func (n *Node) WindowError() time.Duration { return time.Until(time.Unix(0, n.clock.Now().Wall)) }
