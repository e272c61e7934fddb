// Package plaintext handles text that comes from people or is shown to them. It decodes files that begin
// with a byte order mark, cleans up pasted keys, and makes a client's text safe to print on a terminal.
package plaintext
