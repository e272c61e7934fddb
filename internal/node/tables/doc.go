// Package tables creates a node's counter tables within its memory limit, and removes
// expired counters from them in the background.
package tables
