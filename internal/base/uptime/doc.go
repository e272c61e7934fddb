// Package uptime says when a deadline has passed for certain, although the clock may be wrong.
//
// A process cannot tell whether its clock was right when it started, so the time for which it seems to
// have been down is a guess. The time for which it has run is a fact. A [Log] adds that up across
// restarts, and remembers what the clock has said meanwhile.
//
// Suppose that a node stops at noon, and its clock says 20:00 when it starts again. A deadline of 15:00 has
// passed once the node has run for three more hours. One of next year, after a start in the year after,
// is believed only when no clock has contradicted that for as long as the caller chooses.
//
// [Suspended] says for how long the machine has slept.
package uptime
