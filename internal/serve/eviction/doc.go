// Package eviction chooses the client that gives way when a node runs out of something that
// clients hold.
//
// Package connlimit has a [Set] for the file descriptors of each kind of listener, and package budget
// one for the memory of connections and one for that of transfers. They call [Set.Touch] when a
// client is active, and [Set.Victim] when there is no room. Each has its own ranking, and decides
// whether a new client waits or is refused.
package eviction
