// Package filesync makes what was written to a file durable. Every sync of the product goes
// through it, so that tests on virtual time can leave them out: one takes about 18 ms on a Mac.
package filesync
