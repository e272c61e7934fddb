// Package fromconfig translates a configuration into the options of a node and its
// HTTP API.
package fromconfig
