// Package denial compiles and renders the response that a policy configures for
// its denials: a body, its content type, and headers.
//
// Applications do not need this package, and its names can change in any release.
//
// Package policy calls [Compile] to validate a policy. Package httpapi/response compiles
// it once more for each set of policies, and renders it with the [Values] of a
// denied request.
//
// Text values are percent-encoded down to characters that have no meaning in
// JSON strings, HTML, XML, scripts or headers. That keeps them safe wherever a
// template puts them, including unquoted attributes. They are also cut to a fixed
// length, so the size limits that Compile checks hold for every request.
package denial
