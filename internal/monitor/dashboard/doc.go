// Package dashboard keeps the last hour of a cluster's decisions, and serves the pages that
// show it below /ui/.
//
// # Pages
//
// The pages are ES modules in static/, embedded as they are: there is no build step. They
// get their data from /ui/api/ and /v1/, which the server protects. The files
// themselves say nothing about a cluster, so they need no token.
//
// The libraries in static/lib are unmodified copies of the npm packages that package.json
// pins. "npm run vendor" copies them, and "npm run lint" verifies them and checks the rest.
//
// # History
//
// Every two seconds, a tick, a node records how much its counters have grown. It keeps these
// records of its own for ten minutes. Every owner fetches the new records of every member each
// five seconds, or on demand while somebody watches, and adds them to its history of the whole
// cluster. A cursor for each process says which of its ticks have been added, so none is added
// twice. A node that is killed therefore takes at most its last seven seconds with it, and one
// that shuts down sends its last records first.
//
// A new node copies the history, cursors and events of the member whose history is the oldest.
// A node in the client role collects only while it is watched, and begins in the same way.
//
// Ticks are counted on each node's monotonic clock and translated by their age, so wall clocks
// need not agree. Events are not exchanged: each node derives them from changes in what it sees.
//
// Memory depends on the counters that have grown in the last hour, not on the number of nodes.
// Each takes about 9 KB, which is 3 MB for 100 policies that admit and deny, and 15 MB at most.
// Nothing is stored on disk. After a network split of more than ten minutes, each side lacks the
// older part of the other's traffic.
package dashboard
