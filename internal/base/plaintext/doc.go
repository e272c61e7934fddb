// Package plaintext makes text that a client chose safe to print on a terminal.
package plaintext
