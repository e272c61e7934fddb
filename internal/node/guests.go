package node

import "slices"

// isGuest reports whether the named member has the owner role only to keep a second copy of ordinary counters.
func (n *Node) isGuest(name string) bool { return n.driver != nil && n.driver.IsGuest(name) }

// withoutGuests returns those of the named members that are no guests.
func (n *Node) withoutGuests(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), n.isGuest)
}
