// Package socketerr recognizes the errors of sockets on Unix and on Windows.
//
// Other code must not compare an error with a constant such as syscall.ECONNREFUSED, or with its
// text. Windows has that constant too, but its sockets never return it.
package socketerr
