// Package policy decides which limits apply to a request, and builds the decision from
// their results.
//
// # What applications need
//
// Applications use this package to define policies and to read decisions. They run checks with
// [github.com/murmurate/murmurate] or [github.com/murmurate/murmurate/client].
//
//   - A [Policy] selects requests with a [Match], builds a key for each, and lists limits.
//   - [NewSet] validates policies, and compiles them into the [Set] that a node is started with.
//   - A [Request] is one check, and a [Decision] its answer. A denial is not an error.
//   - [Values] describes a request for policies to match, outside an HTTP handler.
//   - [ErrInput] matches the errors that a caller can fix by changing the request.
//
// [Tiers] and an [Override] give some clients other limits. [Costs] and [Prices] count tokens and
// money. A [LimitSpec] builds a limit from the settings of a configuration file.
//
// # How a check is decided
//
// Most other names, including [Applied] and [Plan], are for the node, which takes three steps:
//
//   - [Set.Apply] turns a [Request] into one [Applied] for each policy that applies. It
//     holds the key, the cost, and a [Plan] with the limits in force after tiers and
//     overrides.
//   - The node charges [Applied.Charges] to its counters.
//   - [Plan.Decide] folds the results into a [Decision], and [Combine] merges the
//     decisions of several policies.
//
// A Request names a policy, brings its own limit, or has only [Attributes]. In the last
// case [Set.Match] finds every policy whose conditions hold. It compares normalized
// values (see [NormalPath]), and builds each key with [JoinKey]. [Set.Explain] also
// reports why the other policies do not apply.
//
// A money limit counts millionths ([Amount]). [Prices] turn the named costs of a request into its
// charge, and a [Quote] keeps those prices for the settlement.
//
// # Limitations
//
// A Set is immutable: a changed configuration is a new Set. This package reads no clock, keeps no
// counters, and knows nothing of other nodes.
package policy
