// Package activity keeps one node's records of its decisions for the last ten minutes, and defines the
// updates in which they travel to the members that show a dashboard. Package dashboard adds them up.
//
// A server fills its [Recorder] from its metrics. An embedded node has none, and uses [Counts].
package activity
