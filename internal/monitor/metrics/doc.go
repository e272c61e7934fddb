// Package metrics implements the Prometheus metrics of a node. Package observe is its public
// face. The dashboard reads the same counters through a [Tap], and the optional listeners add
// their series with [Metrics.Export].
package metrics
