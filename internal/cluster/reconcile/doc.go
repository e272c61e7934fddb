// Package reconcile delivers the calls that a node owes to the owners of keys, such as the usage that
// it has admitted from its share.
//
// A [Source] keeps each call until an owner has answered it, and numbers it with [Numbers], so that the
// owner applies it once. [Run] decides when the sources send. A node has three: package fallback for
// ordinary limits, package durableshare for durable ones, and package intent for interrupted requests.
package reconcile
