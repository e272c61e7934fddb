// Package clock chooses the time by which a cluster's windows begin and end, the window time.
// A [Machine] is a step function: it reads no clock, does no I/O and starts no goroutine.
//
// Applications do not need this package, and its names can change in any release.
//
// Each answer between nodes carries a [Stamp], from which the receiver estimates the sender's clocks
// as in Cristian's algorithm. A newcomer sends a peer no heartbeat before it has an answer, so it has
// the cluster's time before it is admitted.
//
// A timeline is a window time that was once read from system clocks, and has since been carried on by
// monotonic clocks and passed from node to node. It lasts while any node that has it runs, whichever
// chain of the ownership protocol that node is in. These rules choose the time:
//
//  1. Nodes that know no timeline take the median of their system clocks. The first ownership lease
//     makes that a timeline.
//  2. When timelines meet, the most plausible one wins; see [chooseTimeline].
//  3. Within a timeline, the latest time wins. A suspension stops a monotonic clock, and nothing makes
//     one jump ahead, so whoever is behind has lost time. The number of such nodes does not matter.
//  4. A difference of up to maxDrift comes from clocks that run at different rates. The median wins.
//  5. A node returns to a timeline that it has just left, if all system clocks turn out to show that time.
//  6. Otherwise the time only slews, towards the median of the system clocks.
//
// design/cluster-runtime.md#clocks-that-disagree lists the cases that no rule can decide.
package clock
