// Package tableflush has the argument with which a node collects a table's changes for its replicas.
package tableflush
