// Package testnode starts a single node for a test. Package testcluster starts several.
package testnode
