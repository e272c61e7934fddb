// Package bodyfield finds a field in a request body that is JSON or a form.
//
// The package does not know how the application parses the body, and a client must
// not be able to show the limiter one value and the application another. So [Values]
// reads the body in every way that a common server might and returns all the values
// it finds. If some server could find a value that this package cannot read, it
// returns none. Aliases that an application defines for a field are not known.
package bodyfield
