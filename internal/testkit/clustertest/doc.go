// Package clustertest has the fake peer, views and calls that the unit tests of the
// cluster's internal packages share.
package clustertest
