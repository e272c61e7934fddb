// Package tick aligns periodic work to the clock, so that a process wakes up once for all of it.
//
// Waking up is most of what a node costs while it is idle or lightly loaded. Timers that began at
// arbitrary times would each wake it on their own. Nodes whose clocks agree also tick together, so
// their heartbeats arrive while the receiver is awake anyway.
//
// Only the cost depends on the wall clock. If that is set, a wait is still no longer than was asked for.
package tick
