// Package inlinelist keeps the list of the inline policies that a node's checks declare.
//
// No check depends on the list. It tells the tools which names exist and what their limits are, and has the
// counts of the metric by name. Callers choose the names, so the list is bounded. [Gather] merges the lists
// of all members, and [Silences] finds the names that no longer get checks.
package inlinelist
