// Package dashboard keeps the last hour of a cluster's decisions, and serves the pages that
// show it below /ui/.
//
// Applications do not need this package, and its names can change in any release.
//
// # Pages
//
// The pages are ES modules in static/, embedded as they are: there is no build step. They
// get their data from /ui/api/ and /v1/, which the server protects. The files
// themselves say nothing about a cluster, so they need no token.
//
// A page polls a [Report] every second. It asks for the series of a policy only while it shows
// that policy, so its traffic does not grow with the configuration; see [Selection].
//
// The libraries in static/lib are unmodified copies of the npm packages that package.json
// pins. "npm run vendor" copies them, and "npm run lint" verifies them and checks the rest.
//
// # History
//
// Every two seconds, a tick, a node records how much its counters have grown. It keeps these
// records of its own for ten minutes. In a round, a node fetches the new records of every member
// and adds them to its history of the whole cluster. The first three working owners by name, the
// collectors, run a round every five seconds. Any node runs rounds while somebody watches it.
//
// A node that is embedded without a server keeps its own records too, but collects none; see package activity.
//
// A cursor for each process says which of its ticks have been added, so none is added twice.
// A node that is killed therefore takes at most its last seven seconds with it, and one
// that shuts down sends its last records first.
//
// A new node copies the history, cursors and events of the member whose history is the oldest.
// So does a node that has gone without rounds, when it is watched or becomes a collector. The other
// owners also run a round every few minutes, so that a copy outlives the loss of all collectors.
// That copy can lack the last minutes of the members that have gone since it was made.
//
// Ticks are counted on each node's monotonic clock and translated by their age, so wall clocks
// need not agree. Between copies, each node derives events from changes in what it sees.
//
// Memory depends on the counters that have grown in the last hour, not on the number of nodes.
// Each takes about 9 KB, which is 3 MB for 100 policies that admit and deny, and 15 MB at most.
// One-line limits have room of their own, for 500 names, which is at most 14 MB more.
// Nothing is stored on disk. After a network split of more than ten minutes, each side lacks the
// older part of the other's traffic.
package dashboard
