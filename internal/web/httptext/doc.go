// Package httptext builds the header values and the JSON of responses with few allocations.
//
// A handler takes a buffer, and calls [AppendInt] or [AppendString] once for each field. The label
// is all the text before the value, such as `,"limit":` in JSON or ";q=" in a header. Labels are
// copied as they are, so the caller is responsible for the syntax around the values.
package httptext
