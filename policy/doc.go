// Package policy decides which limits apply to a request, and builds the decision from
// their results.
//
// Applications need [Policy] and [NewSet] to define limits, and [Request] and [Decision] to check
// them. [Applied] and [Plan] are for the node, which takes the steps below.
//
// A [Policy] selects requests, builds a key for each, and lists limits. [NewSet]
// validates policies and compiles them into a [Set]. A check then has three steps:
//
//   - [Set.Apply] turns a [Request] into one [Applied] for each policy that applies. It
//     holds the key, the cost, and a [Plan] with the limits in force after tiers and
//     overrides.
//   - The caller charges [Applied.Charges] to its counters.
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
// Applications need [Policy], [NewSet], [Request] and [Decision]; a node runs the steps above.
//
// A Set is immutable: a changed configuration is a new Set. This package reads no clock, keeps no
// counters, and knows nothing of other nodes.
package policy
