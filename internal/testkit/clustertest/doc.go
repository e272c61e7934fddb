// Package clustertest has the fake peer, views and calls that the unit tests of the
// cluster's packages share.
package clustertest
