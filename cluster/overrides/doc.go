// Package overrides replicates the overrides that are set at run time.
//
// Applications do not need this package, and its names can change in any release.
//
// [Overrides.Set] stores a record, applies it, and appends it to a change log. Peers
// read the log with [Overrides.Since] and apply it with [Overrides.Merge]. Every node
// holds the whole map, and for each subject the highest version wins. Package replica
// has those rules, and this package adds the lock, the clocks and the store.
//
// The package does not interpret values and does not use the network. Nodes on
// different sides of a network split can disagree until it heals.
package overrides
