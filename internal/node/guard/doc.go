// Package guard keeps a node from running a configuration that would give a new counter to a durable
// limit that is in use. Package config/diff makes the comparison, and this one gathers the facts for it.
//
// Before a start, a reload or SetPolicies takes effect, [Guard.Review] compares the proposal with the
// deployment that the node has recorded. If the durable counters differ, it also compares it with the
// deployments of the other owners, because a node with an empty directory has no record. If some keys
// would get a new counter, it asks all owners whether the old one has usage. An owner that does not
// answer may have some, so a reload is refused, and a start decides nothing until it answers.
// [Guard.Adopt] then records the deployment, with a [diff.History] of those before it.
//
// Owners need not have the policies whose counts they keep, and the members that have them may have no
// disk. So each node reports its deployment to the owners, which remember it (reports.go).
//
// A node that starts without reaching an owner has nothing to compare with. It runs, and [Guard.Watch]
// makes the comparison as soon as it meets one. Until then its [Gate] holds back durable checks.
package guard
