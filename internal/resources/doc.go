// Package resources divides the process's memory and file descriptor limits
// among the parts of a node.
package resources
