// Package jsonreader decodes the JSON bodies of requests strictly, and without reflection.
//
// [New] checks the syntax of the whole body. The caller then gives [Reader.Object] the names of the
// fields that it knows, and a function that reads each value with a method such as [Reader.Text] or
// [Reader.Integer]. An unknown or repeated field, a value of the wrong type and invalid Unicode are
// errors. Each is a *policy.InputError that names the field and says what to change.
//
// A Reader does not copy its input, and its position is undefined after an error.
package jsonreader
