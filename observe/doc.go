// Package observe turns what a node does into Prometheus metrics.
//
// [New] makes the metrics of one node, in a registry of their own. Pass them as
// murmurate.Options.Observer, and serve [Metrics.Handler]. During a check the node
// calls [Metrics.Decision] and [Metrics.CheckDuration], which add to counters of the
// calling processor and share no lock with a scrape. State, such as the members or the
// fill of the tables, is read at each scrape through the functions in [Options].
//
// The number of series is bounded whatever is configured or sent, and a rate-limit key
// is never a label. docs/reference/monitoring.md#metrics lists the metrics and the bounds.
//
// The dashboard reads the same counters through a [Tap], and the Redis and Envoy listeners add their
// series with [Metrics.Export].
package observe
