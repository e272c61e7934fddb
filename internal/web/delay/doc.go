// Package delay makes a request wait within the deadline of its context.
//
// A request that must wait for its turn calls [Sleep]. That fails at once if the turn would come
// after the deadline, and [PastDeadline] says by how much. [Wait] is for a pause between two attempts,
// which lasts until the context really ends.
package delay
