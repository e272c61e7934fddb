// Package acceptance defines the scenarios that run both on virtual time, in integration/acceptance,
// and on real processes, in e2e/faults.
//
// A scenario, such as [MajorityKilled], gets a cluster from a [Runner], causes a fault, and requires
// what callers must see afterwards. It acts only through [Cluster] and [Node], which each side
// implements. The steps and bounds are the same on both sides, except for what [Tuning] lists.
//
// [Trial] has the calls and requirements that the scenarios are made of. The tests that only one
// side can run use it too.
package acceptance
